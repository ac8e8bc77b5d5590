"""
Writes the reference of the Python package, from its signatures, its docstrings and the `#:` comments of its fields, and
from the examples in `examples/python/api.py`. It only parses the sources, so it needs none of their dependencies.
Whatever is public and has no description is an error. `make docs` runs it, and formats the pages.
"""

import ast
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = ROOT / "src/python/conclave"

#: By page: its title, and its entries as `module.name`.
CONTENTS = {
    "client": (
        "Clients",
        """
        client.connect blocking.connect client.Fleet client.Run client.Recipient client.Actor _connection.ConnectOptions
        tasks.TaskType tasks.TaskOptions tasks.BackoffOptions tasks.DaemonOptions schedules.ScheduleOptions
        _task_filter.RecipientFilter _task_filter.CountFilter _task_filter.TaskFilter _task_filter.TaskList
        _task_filter.TaskCount _bulk_send.SendManyOptions _bulk_send.SentMany _bulk_send.Unreached
        _reader.Piece _typed.typed tasks.Duration
        _carried.Carried _carried.CarriedSource
        """,
    ),
    "workers": (
        "Apps and workers",
        """
        app.App worker.Worker worker.new_event_loop _handler.Handler _around.Work _around.TaskInfo _failure.FailedTask
        tasks.Defaults _handler.Migrate _index.IndexFunctions _failure.OnFailure _around.Around
        """,
    ),
    "handlers": (
        "Handlers",
        """
        context.Context context.step_key tasks.named context.Accepted context.ActorCalls context.StepOptions
        context.EffectOptions context.ChildOptions _declaration.Undo _declaration.UndoOption _index.IndexValue
        context.SendManyStepOptions schedules.Tick _submitter.Submitter
        """,
    ),
    "votes": (
        "Votes",
        """
        proposals.ProposalOptions proposals.ProposalResult proposals.Ballot votes.Proposal votes.Vote votes.Decision
        votes.Choice
        """,
    ),
    "errors": (
        "Exceptions",
        """
        errors.ConclaveException errors.ConclaveError errors.TaskFailed errors.ChildFailed errors.Unanswered
        errors.RemoteError errors.DoNotRetry errors.RetryLater errors.Cancelled errors.Interrupted
        """,
    ),
    "testing": (
        "Testing",
        "testing.FakeContext testing.WouldWait pytest_plugin.conclave_fleet pytest_plugin.LocalFleet",
    ),
}
#: Members that only the package itself uses, although their names are public.
INTERNAL = {
    "App": "failure_hooks lifespan handlers voter",
    "TaskType": "is_workflow defaults payload result",
    "RetryLater": "pause after_ms",
    "FakeContext": "write set_progress set_index save before_successor refuse perform",
    "Handler": "*",
}
#: Classes and functions whose fields or parameters are those of a section of the SDK's reference: its page, its
#: heading, and the names that differ.
_LIKE_TYPESCRIPT = {
    "ConnectOptions": ("client", "Options of connectFleet", "creds nkey encryption_keys"),
    "TaskOptions": ("client", "A task to submit", "backoff daemon run_at"),
    "ScheduleOptions": ("client", "Schedule", ""),
    "RecipientFilter": ("client", "Task filter", "where"),
    "CountFilter": ("client", "Task filter", ""),
    "TaskFilter": ("client", "Task filter", ""),
    "SendManyOptions": ("client", "Options of sendMany", ""),
    "ProposalOptions": ("client", "A proposal", "proposer choices"),
    "Run.cancel": ("client", "Options of cancel", "force"),
    "Run.retry": ("client", "Options of retry", "now"),
    "Tick": ("client", "Tick", "at"),
    "TaskList": ("views", "TaskPage", ""),
    "TaskCount": ("views", "TaskPage", "total groups"),
    "SentMany": ("views", "SendManyResult", ""),
    "StepOptions": ("tasks", "Options of step", "retries backoff at_most_once"),
    "FailedTask": ("tasks", "Argument of onFailure", "payload error payload_version"),
    "TaskInfo": ("tasks", "Handler argument: task", ""),
    "App.workflow": ("tasks", "Options of defineWorkflow", "index cleanup"),
    "Worker": ("agents", "Options of joinFleet", "id slots max_silence"),
}
#: Descriptions that only repeat the name of their field.
_EVIDENT = re.compile(r"(The (task|proposal|agent|recipient)'s id|The name of the step)\.")
#: The modules from which users import, besides `conclave`.
_OWN_IMPORTS = ("blocking", "testing")
#: By heading, the module that has the flags.
_COMMANDS = {"python -m conclave": "__main__", "python -m conclave check": "_check/command"}
_INTRODUCTION = """
# Python

The reference of the Python package `conclave`. [The guide](../guides/python.md) explains how to use it.

Options are keyword arguments. Where a signature ends with `**options` or `**filter`, the linked section lists them.
Some options link to their description for TypeScript. There, a name is in camelCase, and a duration's name ends in
`Ms`. The signatures leave out annotations and overloads, which your editor shows. The examples are parts of
`examples/python/api.py`, which also defines the names that they use.
"""

type _Function = ast.FunctionDef | ast.AsyncFunctionDef


class _Module:
    def __init__(self, name: str) -> None:
        text = (PACKAGE / f"{name}.py").read_text()
        self.tree, self._lines = ast.parse(text), text.splitlines()
        #: Of overloads, the implementation is last.
        self.nodes = {name: each for each in self.tree.body if (name := _name_of(each))}

    def comment_of(self, node: ast.stmt) -> str:
        end = start = node.lineno - 1
        while self._lines[start - 1].lstrip().startswith("#:"):
            start -= 1
        return " ".join(each.strip()[3:] for each in self._lines[start:end])


@dataclass(frozen=True)
class _Entry:
    page: str
    module: _Module
    node: ast.stmt
    heading: str


def _name_of(node: ast.stmt) -> str | None:
    match node:
        case ast.ClassDef(name) | ast.FunctionDef(name) | ast.AsyncFunctionDef(name) | ast.TypeAlias(ast.Name(name)):
            return name
        case ast.Assign([target]) | ast.AnnAssign(target) if not isinstance(target, ast.Tuple):
            return ast.unparse(target).removeprefix("self.")
    return None


def _entries() -> Iterator[_Entry]:
    for page, (_, paths) in CONTENTS.items():
        for path in paths.split():
            module_name, name = path.split(".")
            module = _Module(module_name)
            yield _Entry(page, module, module.nodes[name], path if module_name in _OWN_IMPORTS else name)


def examples() -> dict[str, str]:
    """By the heading of their entries. Of an example that only awaits calls of a client, the body is shown."""
    parts = re.split(r"^# Example: (.*)$", (ROOT / "examples/python/api.py").read_text(), flags=re.M)
    bodies = (textwrap.dedent(re.sub(r"\A\s*(async )?def use_.*\n", "", each)).strip() for each in parts[2::2])
    return dict(zip(parts[1::2], bodies, strict=True))


class _Writer:
    def __init__(self) -> None:
        self.entries = {each.heading: each for each in _entries()}
        self.examples = examples()
        self._page = ""
        #: By the text of a parameter's item, the link to the function that has it first.
        self._first_with: dict[str, str] = {}

    def link(self, heading: str, folder: str = "") -> str:
        return f"[`{heading}`]({folder}{self.entries[heading].page}.md#{heading.lower().replace('.', '')})"

    def _type(self, annotation: ast.expr, is_parameter: bool = False) -> str:
        """As code, or as a link if it names just one entry. The signature shows that a parameter may be None."""
        text = re.sub(r"\w*Options\[(\w+)\]|UndoOption\[\w+\]", lambda found: found[0].split("[")[0], _code(annotation))
        bare = text.removesuffix(" | None")
        return self.link(bare) if bare in self.entries else f"`{bare if is_parameter else text}`"

    def _item(
        self, name: str, annotation: ast.expr | None, text: str | None, owner: str, is_parameter: bool = False
    ) -> str:
        if not text:
            raise ValueError(f"{name} of {owner} has no description")
        is_telling = annotation is not None and _code(annotation) not in ("Any", "object")
        return f"- **`{name}`**{f' ({self._type(annotation, is_parameter)})' if is_telling else ''}: {text}"

    def section(self, entry: _Entry) -> Iterator[str]:
        node, heading, self._page = entry.node, entry.heading, entry.page
        yield f"## {heading}"
        if isinstance(node, ast.ClassDef):
            yield from self._class(entry.module, node, heading)
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield from self._function(node, heading)
        else:
            yield f"`{_code(node.value)}`"
            yield _required(entry.module.comment_of(node), heading)

    def _class(self, module: _Module, node: ast.ClassDef, heading: str) -> Iterator[str]:
        yield _required(ast.get_docstring(node), heading)
        bases = [_code(each).split("[")[0] for each in node.bases]
        # Its own description says that it is the base of all.
        if links := [self.link(each) for each in bases if each in self.entries and each != "ConclaveException"]:
            is_options = any(each.arg == "total" for each in node.keywords)
            yield f"{'Also the fields of' if is_options else 'Extends'} {' and '.join(links)}."
        if (internal := INTERNAL.get(node.name, "").split()) == ["*"]:
            return
        body = [*(each for base in bases if base.startswith("_") for each in module.nodes[base].body), *node.body]
        # A setter would replace its property.
        members = {_name_of(each): each for each in body if not _has_decorator(each, ".setter")}
        if constructor := members.get("__init__"):
            members |= {_name_of(each): each for each in constructor.body if ast.unparse(each).startswith("self.")}
            if ast.get_docstring(constructor):
                yield from self._function(constructor, heading)
        public = {name: each for name, each in members.items() if name and name[0] != "_" and name not in internal}
        fields, methods, linked, bare = [], [], [], []
        for name, each in public.items():
            if not constructor and _is_like_typescript(name, heading):
                _required(module.comment_of(each), f"{heading}.{name}")
                linked.append(f"`{name}` ({self._type(each.annotation)})")
            elif _has_decorator(each, "property"):
                fields.append(
                    self._item(name, each.returns, " ".join((ast.get_docstring(each) or "").split()), heading)
                )
            elif isinstance(each, ast.Assign | ast.AnnAssign):
                item = self._item(name, getattr(each, "annotation", None), module.comment_of(each), heading)
                if _EVIDENT.fullmatch(module.comment_of(each)):
                    bare.append(item[2:].partition(": ")[0])
                else:
                    fields.append(item)
            else:
                methods += [f"### {node.name}.{name}", *self._function(each, f"{node.name}.{name}")]
        if bare:
            fields.insert(0, f"- {', '.join(bare)}")
        if fields and constructor:
            yield "Attributes:"
        yield "\n".join(fields)
        yield _link_to_typescript(linked, heading)
        yield from methods

    def _function(self, node: _Function, heading: str) -> Iterator[str]:
        text, _, listed = _required(ast.get_docstring(node), heading).partition("\nArgs:\n")
        found = re.findall(r"^ {4}(\w+): (.*(?:\n {8}.*)*)", listed, re.M)
        described = {name: " ".join(words.split()) for name, words in found}
        if not _has_decorator(node, "fixture"):
            signature = _signature(node, heading)
            yield f"```python\n{signature}\n```" if "\n" in signature else f"`{signature}`"
        yield text
        arguments, items, repeated, linked = node.args, [], {}, []
        here = f"[`{heading}`]({self._page}.md#{heading.lower().replace('.', '')})"
        for each in [*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs]:
            if each.arg in described or each in arguments.kwonlyargs:
                item = self._item(each.arg, each.annotation, described.pop(each.arg, None), heading, is_parameter=True)
                if _is_like_typescript(each.arg, heading):
                    linked.append(f"`{each.arg}` ({self._type(each.annotation, is_parameter=True)})")
                elif (first := self._first_with.setdefault(item, here)) == here:
                    items.append(item)
                else:
                    repeated.setdefault(first, []).append(f"**`{each.arg}`**")
        items += (f"- {', '.join(names)}: As for {first}." for first, names in repeated.items())
        if described:
            raise ValueError(f"{heading} has no parameter {', '.join(described)}")
        if arguments.kwarg and (unpacked := re.match(r"Unpack\[(\w+)", _code(arguments.kwarg.annotation))):
            items.append(f"- **`**{arguments.kwarg.arg}`**: {self.link(unpacked[1])}")
        yield "\n".join(items)
        yield _link_to_typescript(linked, heading)
        if example := self.examples.pop(heading, None):
            yield f"```python\n{example}\n```"


def _code(node: ast.AST) -> str:
    return ast.unparse(node).replace("'", '"')


def _is_like_typescript(name: str, heading: str) -> bool:
    """Whether the entry's section of the SDK's reference describes the field, under its name in TypeScript."""
    if heading not in _LIKE_TYPESCRIPT:
        return False
    page, section, differing = _LIKE_TYPESCRIPT[heading]
    text = (ROOT / f"docs/reference/sdk/{page}.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
    camel = re.sub(r"_(\w)", lambda found: found[1].upper(), name)
    return name not in differing.split() and re.search(rf"^- \*\*`{camel}(Ms)?\??`", text, re.M) is not None


def _link_to_typescript(fields: list[str], heading: str) -> str:
    if not fields:
        return ""
    page, section, _ = _LIKE_TYPESCRIPT[heading]
    anchor = section.lower().replace(":", "").replace(" ", "-")
    return f"As [in TypeScript](../sdk/{page}.md#{anchor}): {', '.join(fields)}."


def _has_decorator(node: ast.stmt, end: str) -> bool:
    return any(_code(each).endswith(end) for each in getattr(node, "decorator_list", ()))


def _required(text: str | None, heading: str) -> str:
    if not text:
        raise ValueError(f"{heading} has no description")
    return text


def _signature(node: _Function, heading: str) -> str:
    arguments = ast.parse(ast.unparse(node)).body[0].args
    for each in ast.walk(arguments):
        if isinstance(each, ast.arg):
            each.annotation = None
    listed = re.sub(r"^self(, /)?(, )?", "", _code(arguments)).replace("_NO_START", "...")
    result = "None" if node.returns is None else re.sub(r"\[([A-Z]|Any)\]$", "", _code(node.returns))
    # The type of a decorator says nothing.
    result = "" if re.match(r"None|Any$|_|Callable", result) else f" -> {result}"
    start = f"{'await ' if isinstance(node, ast.AsyncFunctionDef) else ''}{heading}("
    if len(line := f"{start}{listed}){result}") <= 110:
        return line
    return f"{start}\n{textwrap.fill(listed, 110, initial_indent='    ', subsequent_indent='    ')}\n){result}"


def _command(heading: str, module: str) -> Iterator[str]:
    yield f"## {heading}"
    items = []
    for call in ast.walk(_Module(module).nodes["_parser"]):
        if isinstance(call, ast.Call) and _code(call.func) == "add":
            given = {each.arg: each.value.value for each in call.keywords if isinstance(each.value, ast.Constant)}
            flag = call.args[0].value
            usage = " ".join(filter(None, [flag if flag.startswith("-") else None, given.get("metavar")]))
            items.append(f"- **`{usage}`**: {given['help']}")
    yield "\n".join(items)


def pages() -> dict[Path, str]:
    """The text of each page, before it is formatted."""
    writer, folder = _Writer(), ROOT / "docs/reference"
    written, index = {}, []
    for page, (title, _) in CONTENTS.items():
        entries = [each for each in writer.entries.values() if each.page == page]
        blocks = [f"# Python: {title}", "[Index](../python.md)."]
        blocks += (block for each in entries for block in writer.section(each))
        written[folder / f"python/{page}.md"] = blocks
        links = ", ".join(writer.link(each.heading, "python/") for each in entries)
        index.append(f"- **[{title}](python/{page}.md)**: {links}")
    if writer.examples:
        raise ValueError(f"there are examples of unknown functions: {', '.join(writer.examples)}")
    commands = (block for each in _COMMANDS.items() for block in _command(*each))
    written[folder / "python.md"] = [_INTRODUCTION.strip(), "\n".join(index), *commands]
    return {path: "\n\n".join(filter(None, blocks)) + "\n" for path, blocks in written.items()}


if __name__ == "__main__":
    for path, text in pages().items():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
