"""`python -m conclave MODULE:NAME` runs a worker, and `python -m conclave check MODULE:NAME` checks its code first."""

import argparse
import importlib
import importlib.util
import logging
import sys

from ._check.command import check
from ._connection import checked_switch, variable
from .app import App
from .errors import ConclaveError
from .worker import Worker

_RETIRED = "CONCLAVE_AGENT_RETIRED"


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m conclave",
        description="Runs the tasks and workflows of a conclave.App, until SIGTERM or Ctrl-C. "
        "To try changed code on the open tasks first, see python -m conclave check --help.",
        epilog="Credentials, TLS and encryption keys come from the variables that the conclave command reads, such as "
        "NATS_CREDS and CONCLAVE_ENCRYPTION_KEYS.",
    )
    add = parser.add_argument
    add("app", metavar="MODULE:NAME", help="the app, such as orders:app")
    add("--servers", metavar="URLS", help="NATS servers, comma-separated (default: NATS_URL, or this machine)")
    add("--only-given-servers", action="store_true", default=None, help="ignore the servers that NATS advertises")
    add("--fleet", metavar="NAME", help="fleet name (default: CONCLAVE_FLEET, or default)")
    add("--id", metavar="ID", help="agent id, unique in the fleet (default: CONCLAVE_AGENT_ID, or a new one)")
    slots = variable("CONCLAVE_AGENT_SLOTS")
    add("--slots", type=int, default=slots, metavar="N", help="how many handlers run at once (default: 10)")
    add(
        "--capability",
        action="append",
        default=[],
        metavar="NAME",
        help="a capability that tasks can require; may be repeated",
    )
    add(
        "--drain",
        type=float,
        default=30,
        metavar="SECONDS",
        help="time for running tasks to finish at shutdown (default: 30)",
    )
    add(
        "--threads", type=int, metavar="N", help="threads that all plain functions share (default: 32 for each attempt)"
    )
    add(
        "--max-silence",
        type=float,
        default=60,
        metavar="SECONDS",
        help="silence after which the worker is declared dead (default: 60)",
    )
    add("--retired", action="store_true", help="take only the tasks that need this version of the code")
    levels = ["debug", "info", "warning", "error"]
    add("--log-level", choices=levels, default="info", metavar="LEVEL", help="debug, info (default), warning or error")
    return parser


def _load_app(parser: argparse.ArgumentParser, path: str) -> App:
    module, _, name = path.partition(":")
    try:
        app = getattr(importlib.import_module(module), name or "app", None)
    except ModuleNotFoundError as error:
        if error.name is None or not f"{module}.".startswith(f"{error.name}."):
            raise
        parser.error(f"there is no module {module}; for app in orders.py, write orders:app")
    if not isinstance(app, App):
        parser.error(f"{module} has no conclave.App named {name or 'app'}")
    return app


def _is_check(words: list[str]) -> bool:
    """Without a further argument, `check` is the module of a worker, if there is such a module."""
    if words[:1] != ["check"]:
        return False
    return importlib.util.find_spec("check") is None or bool(_parser().parse_known_args(words)[1])


def main() -> None:
    if _is_check(sys.argv[1:]):
        sys.exit(check(sys.argv[2:], _load_app))
    parser = _parser()
    arguments = parser.parse_args()
    app = _load_app(parser, arguments.app)
    # This does nothing if the application has set up its own logging.
    logging.basicConfig(format="%(asctime)s %(levelname)s %(name)s: %(message)s")
    logging.getLogger("conclave").setLevel(arguments.log_level.upper())
    try:
        Worker(
            app,
            arguments.servers,
            only_given_servers=arguments.only_given_servers,
            fleet=arguments.fleet,
            id=arguments.id,
            slots=arguments.slots,
            capabilities=arguments.capability,
            drain=arguments.drain,
            threads=arguments.threads,
            max_silence=arguments.max_silence,
            retired=arguments.retired or checked_switch(variable(_RETIRED) or False, _RETIRED),
        ).run()
    except ConclaveError as error:
        sys.exit(f"{error.code}: {error}")


if __name__ == "__main__":
    main()
