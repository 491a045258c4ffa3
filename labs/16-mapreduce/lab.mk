mapreduce.below := rpc
mapreduce.app := apps/16-mapreduce/*.c apps/messages/*.c
mapreduce.seconds := 19
mapreduce.teaches := Jobs on your own files, with workers that crash or lag.
# A node calls itself.
mapreduce.needs_all_of_rpc := yes
# The app checks the size of each message.
mapreduce.wraps := apps/16-mapreduce/mapreduce_sizes.c:await_rpc_call \
                   apps/16-mapreduce/mapreduce_sizes.c:message_add
