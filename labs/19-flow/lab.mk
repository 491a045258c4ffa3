flow.below := rpc
flow.app := apps/19-flow/*.c apps/messages/*.c
flow.seconds := 18
flow.teaches := Channels, streaming calls and backpressure.
