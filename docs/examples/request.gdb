# Prints the path of each request through a real node (docs/runtime.md).
set print thread-events off
handle all nostop noprint pass
dprintf rpc_stream_bytes,"thread %d: rpc_stream_bytes\n",$_thread
dprintf await_rpc_handler,"thread %d: await_rpc_handler\n",$_thread
dprintf await_disk_sync,"thread %d: await_disk_sync\n",$_thread
dprintf disk_file_apply,"thread %d: disk_file_apply\n",$_thread
dprintf on_synced,"thread %d: on_synced\n",$_thread
dprintf peers_write,"thread %d: peers_write\n",$_thread
run
