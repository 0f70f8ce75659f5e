"""Compares the CPU time that a message costs the clients in Go and in Python.

Two users with file stores answer each other, each in its own process. A message costs one send,
its delivery and its receipt. The time is user and system time of both processes, after a warm-up.
"""

import argparse
import statistics
import subprocess
import sys
import tempfile
import uuid
from contextlib import ExitStack
from pathlib import Path

from backend import node

WARM_UP = 20


def measure(command: list[str], url: str, mode: str, messages: int) -> float:
    """Returns the microseconds of CPU for one message."""
    first, second, each = uuid.uuid4().hex, uuid.uuid4().hex, messages // 2
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        players = []
        for user, peer in ((second, ""), (first, second)):
            args = [*command, url, user, peer, mode, str(WARM_UP), str(each)]
            player = subprocess.Popen(args, cwd=folder, stdout=subprocess.PIPE, bufsize=0)
            players.append(stack.enter_context(player))
            stack.callback(player.kill)
            if not player.stdout or player.stdout.readline() != b"ready\n":
                raise RuntimeError(f"{command} did not start")
        return sum(float(p.communicate(timeout=300)[0]) for p in players) * 1e6 / (2 * each)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", type=Path, help="the program built from main.go")
    parser.add_argument("--messages", type=int, default=1000, help="in each run (default 1000)")
    parser.add_argument("--runs", type=int, default=5, help="of each client (default 5)")
    args = parser.parse_args()
    if args.messages < 2 or args.runs < 1:
        parser.error("give at least 2 messages and 1 run")
    player = [sys.executable, str(Path(__file__).resolve().with_name("player.py"))]
    commands = {"go": [str(args.baseline.resolve())]}
    commands |= {form: [*player, form] for form in ("blocking", "asyncio")}
    print(f"CPU per message: median (range) of {args.runs} runs of {args.messages} messages")
    with node(*(f"--rate-{what}=50000/50000" for what in ("sends", "frames", "login"))) as (url, _):
        for mode in ("plaintext", "encrypted"):
            costs: dict[str, list[float]] = {name: [] for name in commands}
            for _run in range(args.runs):  # in turns, so that noise affects all alike
                for name, command in commands.items():
                    costs[name].append(measure(command, url, mode, args.messages))
            for name, runs in costs.items():
                median = statistics.median(runs)
                print(
                    f"{mode}  {name:8} {median:6.0f} us ({min(runs):.0f} to {max(runs):.0f})",
                    f" {median / statistics.median(costs['go']):.2f} x Go",
                    flush=True,
                )


if __name__ == "__main__":
    main()
