"""What sends messages, and how fast it was."""

import dataclasses
import os
import pathlib
import re
import statistics
import subprocess
import tempfile
from collections.abc import Iterable, Sequence

from servers import Failure

SOURCES = pathlib.Path(__file__).resolve().parent
WORKERS = 16
LIBRARIES = {"nats": ["-lnats"], "redis": ["-lhiredis"], "rabbit": ["-lrabbitmq"], "floor": ["-lmicrohttpd", "-lcurl"]}

# Messages of many senders for many recipients, so many in a request.
TANDEM = """
local n, content = 0, string.rep("x", %(size)d)
local function message()
  n = n + 1
  return '{"sender":"user' .. n %% 100 .. '","recipient":"user' .. n * 7919 %% 10000 ..
    '","content":"' .. content .. '"}'
end
request = function()
  local body = message()
  if %(batch)d > 1 then
    local all = { body }
    for i = 2, %(batch)d do all[i] = message() end
    body = "[" .. table.concat(all, ",") .. "]"
  end
  return wrk.format("POST", "/messages", { ["Content-Type"] = "application/json", %(headers)s }, body)
end
"""
# Like the peers' confirmations, the response omits the content.
TANDEM_JSON = """
wrk.method, wrk.path = "POST", "/messages"
wrk.headers["Content-Type"], wrk.headers["Prefer"] = "application/json", "return=minimal"
wrk.body = [==[{"sender":"shop","recipient":"orders","content":%s}]==]
"""
# A value of 150 bytes, like a message with its names.
ETCD = """
local n, value = 0, string.rep("eHh4", 50)
request = function()
  n = n + 1
  local body = '{"key":"' .. string.format("%012d", n % 1000000) .. '","value":"' .. value .. '"}'
  return wrk.format("POST", "/v3/kv/put", { ["Content-Type"] = "application/json" }, body)
end
"""
NCHAN = 'wrk.method = "POST"; wrk.body = string.rep("x", 150)'


@dataclasses.dataclass(frozen=True)
class Speed:
    """Messages a second, and within how many milliseconds half of all requests and 99 % were answered."""

    rate: float
    median: float
    p99: float


def middle(speeds):
    """The median of each figure."""
    return Speed(*[statistics.median(figures) for figures in zip(*map(dataclasses.astuple, speeds), strict=True)])


def spread(figures: Iterable[float], style: str = ".2f") -> str:
    """The median of the rounds, and their range."""
    ordered = sorted(figures)
    return f"{statistics.median(ordered):{style}} ({ordered[0]:{style}} to {ordered[-1]:{style}})"


def rates(speeds: Iterable[Speed]) -> str:
    return spread((speed.rate for speed in speeds), ",.0f")


def growth_cells(values: Sequence[float]) -> str:
    """The table cells for a figure with N and with 10 N of data, and for their ratio."""
    small, large = values
    figures = " | ".join(f"{value:,.0f}" if value >= 100 else f"{value:.3g}" for value in values)
    return f"{figures} | {f'{large / small:.2f}' if small else '-'}"


def http(url, script, clients, seconds, batch=1):
    """Load from wrk. Every request must succeed."""
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as file:
        file.write(script)
        file.flush()
        command = ["wrk", "-t1", f"-c{clients}", f"-d{seconds}s", "--timeout", "10s", "--latency", "-s", file.name, url]
        output = subprocess.run(command, capture_output=True, text=True).stdout
    rate = re.search(r"Requests/sec:\s+([\d.]+)", output)
    if not rate or "Non-2xx" in output or "Socket errors" in output:
        raise Failure(f"wrk was not answered as it should be by {url}:\n{output}")

    def milliseconds(share):
        number, unit = re.search(rf"{share}%\s+([\d.]+)(us|ms|s)", output).groups()
        return float(number) * {"us": 0.001, "ms": 1, "s": 1000}[unit]

    return Speed(float(rate.group(1)) * batch, milliseconds(50), milliseconds(99))


def tandem(url, clients, seconds, size=100, batch=1, token=None, minimal=False):
    headers = f'Authorization = "Bearer {token}", ' if token else ""
    headers += 'Prefer = "return=minimal"' if minimal else ""
    return http(url, TANDEM % {"size": size, "batch": batch, "headers": headers}, clients, seconds, batch)


def reads(url, path, first, last, clients, seconds):
    """Requests `path`, in which %d stands for a random number from `first` to `last`."""
    target = f'string.format("{path}", math.random({first}, {last}))'
    return http(url, f'request = function() return wrk.format("GET", {target}) end', clients, seconds)


class Programs:
    """Clients in C of this folder, compiled when they are first needed."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)

    def compiled(self, name):
        program = self.folder / name
        if not program.exists():
            source = SOURCES / f"{name}.c"
            subprocess.run(["cc", "-O2", source, "-o", program, *LIBRARIES.get(name, []), "-lpthread"], check=True)
        return program

    def begin(self, name, *arguments, content=""):
        command = [self.compiled(name), *[str(argument) for argument in arguments]]
        environment = os.environ | {"BENCHMARK_CONTENT": content}
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    @staticmethod
    def result(process):
        output, errors = process.communicate()
        if process.returncode:
            raise Failure(f"{process.args[0]} failed: {errors}")
        return Speed(*[float(number) for number in output.split()])

    def run(self, name, *arguments, content=""):
        return self.result(self.begin(name, *arguments, content=content))

    def drain(self, protocol, url, batch, jobs):
        return self.run("queue", protocol, url.rsplit(":", 1)[1], WORKERS, batch, jobs)
