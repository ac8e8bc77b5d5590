"""The output of one attempt: numbered pieces that are published, kept for late readers, and stored with each commit."""

import collections
import contextvars
import itertools
import threading
from collections.abc import Callable
from dataclasses import dataclass

from ._values import Json, encode
from .errors import ConclaveError

_PIECE_BYTES_MAX = 65_536
_MESSAGE_BYTES_MAX = 32_768
_KEPT_BYTES_MAX = 1_048_576
#: What is still to be stored is kept beyond the usual limit, up to the size of a task's stored output.
_UNSTORED_BYTES_MAX = 16 * 1_048_576
_TRIES_LISTED_MAX = 100
_LOG_TAIL_LENGTH = 2048


@dataclass(eq=False)
class Try:
    """One call of a step's function."""

    step: str
    key: str
    number: int
    started_at: int
    #: The numbers of its first and last piece. The first identifies the try.
    first: int | None = None
    last: int = 0
    is_saved: bool = False
    is_withdrawn: bool = False
    #: Its time is up, or the handler no longer waits for it.
    is_stopped: bool = False
    #: The function has learned that from `is_cancelled`, so what it returns may be incomplete.
    has_noticed: bool = False
    #: Its thread has run to the end without noticing, so the outcome counts although it was stopped.
    has_run_on: bool = False
    #: Its error, once its time is up.
    timeout: TimeoutError | None = None
    #: A mistake of the function that fails the task, whatever the function has made of it.
    mistake: str | None = None


current_try: contextvars.ContextVar[Try | None] = contextvars.ContextVar("conclave.try", default=None)


class Output:
    """Handlers write from any thread, and the connection's thread reads."""

    def __init__(self, is_stored: bool, on_news: Callable[[], None]) -> None:
        self.count = 0
        self.log_tail = ""
        self._is_stored = is_stored
        self._on_news = on_news
        self._lock = threading.RLock()
        self._pieces: collections.deque[tuple[bytes, Try | None]] = collections.deque()
        self.size = 0
        self._published = 0
        self._stored = 0
        self._has_news = False
        self._is_closed = False
        #: The tries that have written, and are neither saved nor withdrawn.
        self._open: dict[Try, None] = {}
        self._last_kept = 0
        self._last_withdrawal = 0
        self._withdrawn: collections.deque[int] = collections.deque(maxlen=_TRIES_LISTED_MAX)

    def write(self, piece: Json, writer: Try | None) -> None:
        text = encode(piece)
        if len(text) > _PIECE_BYTES_MAX:
            raise ConclaveError("TOO_LARGE", f"a piece of output has {len(text)} bytes, and may have 65,536")
        with self._lock:
            if self._is_closed or (writer is not None and writer.is_withdrawn):
                return
            if piece["kind"] == "log":
                self.log_tail = f"{self.log_tail}\n{piece['text']}".removeprefix("\n")[-_LOG_TAIL_LENGTH:]
            if writer is None or writer.is_saved:
                self._last_kept = self._add(text, None)
                return
            writer.first = writer.first or self.count + 1
            writer.last = self._add(text, writer)
            self._open[writer] = None

    def _add(self, text: bytes, writer: Try | None) -> int:
        self.count += 1
        head = b'{"number":%d,' % self.count + (b"" if writer is None else b'"try":%d,' % (writer.first or 0))
        self._pieces.append((head + text[1:], writer))
        self.size += len(self._pieces[-1][0])
        while self.size > _KEPT_BYTES_MAX:
            is_needed = self._is_stored and self._stored <= self.count - len(self._pieces)
            if is_needed and self.size <= _UNSTORED_BYTES_MAX:
                break
            self.size -= len(self._pieces.popleft()[0])
        if not self._has_news:
            self._has_news = True
            self._on_news()
        return self.count

    def save(self, writer: Try) -> None:
        """Call for the commit that holds the end of this try."""
        with self._lock:
            writer.is_saved = True
            self._open.pop(writer, None)
            self._last_kept = max(self._last_kept, writer.last)

    def withdraw(self, writer: Try) -> None:
        """Tells readers to discard what this try has written."""
        with self._lock:
            writer.is_withdrawn = True
            if writer.first is None or writer not in self._open or self._is_closed:
                return
            del self._open[writer]
            is_interleaved = max([self._last_kept, *(each.last for each in self._open)]) > writer.first
            if writer.first <= self._stored:
                self._withdrawn.append(writer.first)
            withdrawal = {"try": writer.first, "isInterleaved": is_interleaved}
            piece = {"kind": "log", "text": "a step is tried again", "withdraws": withdrawal}
            self._last_withdrawal = self._add(encode(piece), None)

    def close(self) -> None:
        self._is_closed = True

    def reported(self, kind: str) -> Json:
        """The field `output` of a report. A commit counts only what a later attempt does not write again."""
        with self._lock:
            pieces = max(self._last_kept, self._last_withdrawal) if kind == "saved" else self.count
            unsaved = [each.first for each in self._open if (each.first or 0) <= pieces][:_TRIES_LISTED_MAX]
        if kind in ("saved", "suspended") and unsaved:
            return {"pieces": pieces, "unsaved": unsaved}
        return {"pieces": pieces, "log": self.log_tail} if kind == "failed" and self.log_tail else {"pieces": pieces}

    def page(self, after: int) -> tuple[bytes, int, int]:
        """The oldest kept pieces behind `after` as a JSON list, with the numbers of the first and the last."""
        with self._lock:
            after = min(max(after, self.count - len(self._pieces)), self.count)
            texts: list[bytes] = []
            size = 0
            # Most reads are near the end, where a deque is fast to index.
            for index in itertools.takewhile(lambda each: each < 0, itertools.count(after - self.count)):
                text, writer = self._pieces[index]
                if texts and (size := size + len(text)) > _MESSAGE_BYTES_MAX:
                    break
                texts.append(text[:-1] + b',"isWithdrawn":true}' if writer and writer.is_withdrawn else text)
        return b"[" + b",".join(texts) + b"]", after + 1, after + len(texts)

    def take_unpublished(self) -> list[bytes]:
        pages = []
        with self._lock:
            self._has_news = False
            while self._published < self.count:
                text, _, self._published = self.page(self._published)
                pages.append(text)
        return pages

    def take_unstored(self) -> list[Json]:
        """The reports of the kind `wrote` that must precede the next one."""
        reports = []
        with self._lock:
            while self._is_stored and self._stored < self.count:
                text, first, self._stored = self.page(self._stored)
                report = {"kind": "wrote", "from": first, "to": self._stored, "text": text.decode()}
                reports.append(report | {"withdrawn": list(self._withdrawn)} if self._withdrawn else report)
        return reports
