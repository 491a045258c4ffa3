kvclient.below := kv
# Lab 5's app without kv_app.c, whose app_start this lab replaces.
kvclient.app := apps/kv/kv_[!a]*.c apps/kv_clerk/*.c node/boot*.c node/raft_status.c \
                standin/no_lease.c standin/fixed_members.c standin/no_elective.c
kvclient.seconds := 16
kvclient.teaches := A client that retries safely, and a lock with fencing.
# It continues the store most directly.
kvclient.offered_first := yes
