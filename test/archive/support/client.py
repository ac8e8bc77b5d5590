"""Lists the client's operations, and then evaluates one expression for each line of its input."""

import ast
import asyncio
import json
import sys

from conclave import ConclaveError, client, connect


async def main() -> None:
    owners = (client.Fleet, client.Recipient, client.Run, client.Actor)
    names = [f"{owner.__name__}.{name}" for owner in owners for name in vars(owner) if not name.startswith("_")]
    print(json.dumps(names), flush=True)
    async with await connect(sys.argv[1], fleet=sys.argv[2], timeout=120) as fleet:
        while line := await asyncio.to_thread(sys.stdin.readline):
            code = compile(line, "row", "eval", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
            try:
                answer = await eval(code, {"fleet": fleet})
            except ConclaveError as error:
                answer = {"code": error.code, "message": str(error)}
            print(json.dumps(answer, default=repr), flush=True)


asyncio.run(main())
