"""Handles the signals that stop a server, however often they are sent."""

import asyncio
import contextlib
import signal
from collections.abc import Awaitable, Callable, Iterator, Mapping

_USUAL = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def serve(server: Callable[[asyncio.Event], Awaitable[None]]) -> None:
    """Runs a server, which returns once its event is set. Ctrl-C, `kill` and
    a closed terminal set it, and are ignored afterwards."""
    async def run() -> None:
        stop = asyncio.Event()
        with handled(dict.fromkeys(_USUAL, stop.set)):
            await server(stop)

    asyncio.run(run())


@contextlib.contextmanager
def handled(actions: Mapping[signal.Signals, Callable[[], object]]
            ) -> Iterator[None]:
    """The running loop calls the action of each signal. After the block, the
    program is ending, so the signals are ignored and cannot cut that short.

    The loop's own handlers cannot do this: removing one, or closing the loop,
    restores the default action.
    """
    loop = asyncio.get_running_loop()
    # SIGURG is unused, but any handler of the loop's lets all signals wake it.
    loop.add_signal_handler(signal.SIGURG, lambda: None)

    def handle(number: int, _frame: object) -> None:
        loop.call_soon_threadsafe(actions[signal.Signals(number)])

    is_under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    for number in actions:
        if not (number == signal.SIGHUP and is_under_nohup):
            signal.signal(number, handle)
    try:
        yield
    finally:
        # Python reports an error for a signal that arrives during the change.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, actions)
        for number in actions:
            signal.signal(number, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
