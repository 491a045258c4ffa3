"""Keeps the messages of a story's step while its caption is being read."""

from __future__ import annotations

from typing import Callable, Collection, Iterator

from ..picture.messages import Message
from ..picture.view import MessageView
from ..reports.lanes import Link


class StepMessages:
    def __init__(self, label_of: Callable[[Message], str]):
        self._label_of = label_of
        self.began_us: int | None = None  # None outside a step
        self._latest: dict[tuple[Link, str], Message] = {}  # by link and label

    def reset(self, began_us: int | None) -> None:
        self.began_us = began_us
        self._latest.clear()

    def take(self, message: Message) -> None:
        if self.began_us is None or message.frame.time_us < self.began_us:
            return
        self._latest[message.link, self._label_of(message)] = message

    def views(self, cuts: Collection[Link]) -> Iterator[MessageView]:
        """A cut link shows only losses, and any other link only deliveries,
        because the caption describes the network as it is now."""
        for (link, label), message in self._latest.items():
            frame = message.frame
            if frame.lost if link in cuts else frame.delivered_us:
                yield MessageView(
                    link=link, name="", kind=message.kind, label=label,
                    fields="", late=False, routine=False,
                    fate="lost" if link in cuts else "delivered",
                    mark="named" if label else "")
