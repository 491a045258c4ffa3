gossip.below := rpc
gossip.app := apps/gossip/*.c apps/messages/*.c apps/optional/
gossip.seconds := 26
gossip.teaches := Eventual consistency and CRDTs, with your own protocol.
