ring.below := rpc
ring.app := apps/20-ring/*.c apps/messages/*.c standin/memstore.c
ring.seconds := 28
ring.teaches := Consistent hashing, siblings and repair, after Amazon's Dynamo.
