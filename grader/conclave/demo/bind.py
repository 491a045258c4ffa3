"""The address at which the demo's page and client ports listen.

It is loopback unless CONCLAVE_DEMO_BIND names another one. A container sets
the variable and publishes the ports on its host's loopback, so printed
addresses and redirects still say 127.0.0.1. Published ports are fixed: with
the variable set, a port that is in use is an error.
"""

from __future__ import annotations

import ipaddress
import os
import socket
from dataclasses import dataclass

from ..common import ports
from ..common.failure import GraderError

VARIABLE = "CONCLAVE_DEMO_BIND"


@dataclass(frozen=True)
class Bind:
    """Where to listen."""

    host: str = ports.HOST
    has_fixed_ports: bool = False

    @property
    def connect_host(self) -> str:
        """The address at which the demo reaches its own nodes."""
        is_any = ipaddress.ip_address(self.host).is_unspecified
        return ports.HOST if is_any else self.host

    def check(self, port: int) -> None:
        """Raises GraderError unless a server can listen at the port."""
        with socket.socket() as sock:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                sock.bind((self.host, port))
            except OSError as error:
                raise GraderError(
                    f"cannot listen at {self.host}:{port}: {error.strerror}; "
                    f"check {VARIABLE}, or choose other ports with PORT=N"
                ) from None


def from_environment() -> Bind:
    """Raises GraderError if the variable is not an IPv4 address."""
    host = os.environ.get(VARIABLE, "").strip()
    if not host:
        return Bind()
    try:
        return Bind(str(ipaddress.IPv4Address(host)), True)
    except ValueError:
        raise GraderError(f"{VARIABLE}={host} is not an IPv4 address; use "
                          "0.0.0.0 to listen on every interface") from None
