made.below := rpc
made.app := apps/made/*.c
