transactions.below := sharding
transactions.app := apps/kv/kv_[cefmrstw]*.c apps/sharding/shard_*.c \
                    apps/transactions/*.c node/boot*.c node/raft_status.c \
                    standin/no_lease.c standin/fixed_members.c \
                    standin/no_elective.c apps/optional/
transactions.seconds := 27
transactions.teaches := Two-phase commit that a dead coordinator cannot block.
transactions.needs_all_of_rpc := yes
