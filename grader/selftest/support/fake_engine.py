"""A stand-in for the docker and podman commands. It logs each call as a line
of JSON in $ENGINE_LOG, and $ENGINE_KIND says which engine it imitates. It
refuses to publish a range that starts at one of the ports in $ENGINE_TAKEN.
A command exits with $ENGINE_STATUS. The engine cannot see $ENGINE_UNSHARED.
Its compiler rejects the option -arch.

With $ENGINE_RUNS, `run` also runs the command, in a new network namespace.
Like a real engine, it forwards published ports to an address of that namespace
other than 127.0.0.1. With $ENGINE_HIDES, it runs the command under bubblewrap
instead, where that directory is empty except for the volumes.
"""

import json
import os
import pathlib
import socket
import subprocess
import sys
import threading

CONTAINER_ADDRESS = "127.0.0.2"


def values(args, option):
    return [value for name, value in zip(args, args[1:]) if name == option]


def copy(source, target):
    try:
        for data in iter(lambda: source.recv(65536), b""):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)
    except OSError:
        pass


def start(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def forward(listener):
    while True:
        outer, (_, port) = listener.accept()[0], listener.getsockname()
        try:
            inner = socket.create_connection((CONTAINER_ADDRESS, port))
        except OSError:
            outer.close()
            continue
        start(copy, outer, inner)
        start(copy, inner, outer)


def run(args):
    from conclave.processes import sandbox_net
    listeners = []
    for published in values(args, "--publish"):
        address, outer, inner = published.split(":")
        assert outer == inner
        first, last = (int(outer.split("-")[at]) for at in (0, -1))
        assert first < last or "-" not in outer  # as Podman demands
        listeners += [socket.create_server((address, port))
                      for port in range(first, last + 1)]
    if not sandbox_net.enter():
        sys.exit("no network namespace")
    for listener in listeners:
        start(forward, listener)
    env = dict(one.split("=", 1) for one in values(args, "--env")
               if "=" in one)
    return subprocess.call(args[args.index("make"):],
                           cwd=values(args, "--workdir")[0],
                           env={**os.environ, **env})


def isolated(hidden, volumes, workdir):
    """The start of a command that sees only the system and these volumes. All
    else that it writes is lost."""
    command = ["bwrap", "--die-with-parent", "--dev", "/dev"]
    for path in pathlib.Path("/").iterdir():
        if path.name not in ("dev", "tmp", pathlib.Path(hidden).parts[1]):
            command += ["--ro-bind-try", str(path), str(path)]
    command += ["--dir", "/tmp", "--chdir", str(workdir)]
    for source, target, *mode in (one.split(":") for one in volumes):
        command += ["--ro-bind" if mode else "--bind", source, target]
    return command


def run_isolated(args):
    command = isolated(os.environ["ENGINE_HIDES"], values(args, "--volume"),
                       values(args, "--workdir")[0])
    env = [one for one in values(args, "--env") if "=" in one]
    os.execvp("bwrap", [*command, "env", *env, *args[args.index("make"):]])


def check_sharing(args):
    """Runs the container script's search for its files. Docker shows an empty
    directory in place of one that is not shared, and Podman refuses it."""
    hidden = os.environ.get("ENGINE_UNSHARED")
    if not hidden:
        return 0
    if os.environ["ENGINE_KIND"] == "podman":
        print(f"Error: statfs {hidden}: no such file", file=sys.stderr)
        return 125
    return subprocess.call([word.replace(f"{hidden}/", "/absent/")
                            for word in args[args.index("sh"):]])


def install(directory, name):
    """Writes the command `name` into a directory."""
    path = directory / name
    here = pathlib.Path(__file__).resolve()
    path.write_text(f"#!/bin/sh\nPYTHONPATH='{here.parents[2]}' "
                    f"exec '{sys.executable}' -BS '{here}' \"$@\"\n")
    path.chmod(0o755)


def main(args):
    log = pathlib.Path(os.environ["ENGINE_LOG"])
    kind = os.environ["ENGINE_KIND"]
    earlier = log.read_text() if log.exists() else ""
    log.write_text(earlier + json.dumps(args) + "\n")
    if args[0] == "--version":
        print("podman version 5" if "podman" in kind else "Docker version 28")
    elif args[0] == "info":
        print({"podman": "rootless: true", "rootless": "rootless"}.get(kind))
        return int(kind == "stopped")
    elif args[1] == "inspect":
        return int(('"build"' if args[0] == "image" else '"create"')
                   not in earlier)
    elif any(f":{port}" in published for published in values(args, "--publish")
             for port in os.environ.get("ENGINE_TAKEN", "").split()):
        return 125
    elif args[0] == "run" and args[-3:-1] == ["bash", "-c"]:
        return int(any("-arch" in value for value in values(args, "--env")))
    elif args[0] == "run" and "sh" in args:
        return check_sharing(args)
    elif args[0] == "run" and os.environ.get("ENGINE_RUNS"):
        return run(args)
    elif args[0] == "run" and os.environ.get("ENGINE_HIDES"):
        run_isolated(args)
    elif args[0] == "run":
        return int(os.environ.get("ENGINE_STATUS", 0))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
