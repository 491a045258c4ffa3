# A user of ruby-redis; see test_clients.py.
require "redis"

$stdout.sync = true

def basics(store)
  raise "SET" unless store.set("colour", "blue", ex: 100) == "OK"
  raise "GET" unless store.get("colour") == "blue"
  raise "NX" unless store.set("lock", "me", nx: true, px: 100_000)
  raise "NX again" if store.set("lock", "you", nx: true, px: 100_000)
  both = store.multi { |all| all.incr("hits"); all.expire("hits", 60) }
  raise "MULTI #{both}" unless both == [1, true]
  raise "SCAN" unless store.scan_each(match: "*o*").sort == %w[colour lock]
  raise "DEL" unless store.del("hits") == 1 && store.del("lock") == 1
end

# While the nodes do not agree yet on who leads, the library lets its own
# ReloadNeeded out.
def until_done
  yield
rescue Redis::BaseError, Redis::Cluster::Node::ReloadNeeded, SystemCallError
  sleep 0.05 # nobody leads now
  retry
end

nodes = ARGV.map { |port| "redis://127.0.0.1:#{port}" }
store = Redis.new(cluster: nodes)
basics(store)
leader = nodes.find { |url| Redis.new(url: url).info["role"] == "master" }
basics(Redis.new(url: leader))
basics(Redis.new(url: "redis://mymaster", sentinels: ARGV.map { |port|
  { host: "127.0.0.1", port: port.to_i }
}))
copies = Redis.new(cluster: nodes, replica: true)
sleep 0.05 until copies.get("colour") == "blue"
puts "ready"
last = 0
(0..).each do |number|
  last = number
  until_done { store.set("key:#{number}", number) }
  puts number
  break unless $stdin.gets == "go on\n"
end
puts((0..last).count { |at| until_done { store.get("key:#{at}") } == at.to_s })
