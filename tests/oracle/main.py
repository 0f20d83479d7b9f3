"""Compares who reaches whom on Docker's bridges, on one ipvland host and on three."""
import argparse
import os
import shutil
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import selftest
from differences import BETWEEN_HOSTS, FROM_BRIDGE, Difference, Rules
from machines import RequestFailed
from probes import Probe, list_names, list_probes
from sites import SETTLE_S, IpvlandSite, Site, concurrently
from topology import HOSTS, Topology, generate
from traffic import Result, run_probes


class Oracle:
    def __init__(self, programs: Path, logs: Path, data: Path) -> None:
        self.bridge = Site("bridge", 1, logs)
        self.single = IpvlandSite("single", 1, logs, programs / "ipvland", data)
        self.spread = IpvlandSite("spread", HOSTS, logs, programs / "ipvland", data)
        self.sites: list[Site] = [self.bridge, self.single, self.spread]
        self.totals: Counter[str] = Counter()

    def check(self, topology: Topology, faulty: dict[str, Topology] | None = None) -> list[str]:
        """Returns the failures before the event, or else those after it. Sites named in 'faulty' build that instead."""
        names = list_names(topology)
        try:
            concurrently(lambda site: site.build((faulty or {}).get(site.name, topology)), self.sites)
            if failures := self._compare(self.sites, topology, names):
                return failures
            # A host without its carrier is cut off from the others, which has no counterpart on one host.
            sites = self.sites[:2] if topology.event.kind == "lose-carrier" else self.sites
            concurrently(lambda site: site.apply_event(), sites)
            failures = self._compare(sites, topology.after_event(), names)
            return ["after the event:", *failures] if failures else []
        except RequestFailed as error:
            return [str(error)]
        finally:
            concurrently(lambda site: site.clear(), self.sites)

    def _compare(self, sites: list[Site], topology: Topology, names: list[str]) -> list[str]:
        """Repeats the differing probes while routes and names spread, and then all of them once more."""
        probes = list_probes(topology, names)
        comparison = Comparison(sites, topology, probes)
        comparison.run(probes)
        if comparison.failures:
            self.totals["comparisons that were repeated"] += 1
            deadline = time.monotonic() + SETTLE_S
            comparison.repeat_failures(deadline)
            if not comparison.failures:
                comparison.run(probes)
                comparison.repeat_failures(deadline)
        self.totals.update(comparison.accepted, probes=len(probes), connections=comparison.count_connections())
        problems = [problem for site in sites for problem in site.describe_problems()] if comparison.failures else []
        return problems + [line for lines in comparison.failures.values() for line in lines]


class Comparison:
    """Compares each site with the one before it. A connection that has arrived once always counts."""

    def __init__(self, sites: list[Site], topology: Topology, probes: list[Probe]) -> None:
        self._sites, self._topology = sites, topology
        self._results = {site: dict.fromkeys(probes, Result()) for site in sites}
        self.failures: dict[Probe, list[str]] = {}
        self.accepted: Counter[str] = Counter()

    def run(self, probes: list[Probe]) -> None:
        pending = {site: [probe for probe in probes if not self._results[site][probe].replied] for site in self._sites}
        for site, found in run_probes(pending).items():
            self._results[site].update((probe, result) for probe, result in found.items() if result.server)
        self.failures, self.accepted = {}, Counter()
        for reference, site, rules in zip(self._sites, self._sites[1:], (FROM_BRIDGE, BETWEEN_HOSTS)):
            self._evaluate(reference, site, rules)

    def repeat_failures(self, deadline: float) -> None:
        is_late = False
        while self.failures and not is_late:
            is_late = time.monotonic() > deadline
            self.run(list(self.failures))

    def count_connections(self) -> int:
        return sum(result.replied for result in self._results[self._sites[0]].values())

    def _evaluate(self, reference: Site, site: Site, rules: Rules) -> None:
        for probe, expected in self._results[reference].items():
            if (actual := self._results[site][probe]) == expected:
                continue
            difference = Difference(self._topology, probe, expected, actual)
            if reason := next((name for name, applies in rules.items() if applies(difference)), None):
                self.accepted[f"accepted: {reason}"] += 1
            else:
                line = f"{probe}: {reference.name}: {expected}; {site.name}: {actual}"
                self.failures.setdefault(probe, []).append(line)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/oracle/run", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=parse_seeds, metavar="SEED", help="a number, or a range such as 1-200")
    parser.add_argument("--lines", type=int, default=40, help="the most differences to print for a seed (default: 40)")
    parser.add_argument("--logs", type=Path, default="out/oracle", help="where to write the hosts' logs")
    parser.add_argument("--selftest", action="store_true", help="first check that deliberate faults are reported")
    options = parser.parse_args()
    if not options.seeds and not options.selftest:
        parser.error("specify a seed, or --selftest")
    return options


def parse_seeds(text: str) -> range:
    first, _, last = text.partition("-")
    if not (first.isdigit() and (last or first).isdigit() and int(first) <= int(last or first)):
        raise argparse.ArgumentTypeError(f"'{text}' is not a seed. Specify a number, or a range such as 1-200.")
    return range(int(first), int(last or first) + 1)


def run_test(argument: str, topology: Topology, list_failures: Callable[[], list[str]], max_lines: int) -> bool:
    started = time.monotonic()
    if failures := list_failures():
        print(f"FAILED oracle {argument}\n{topology}", *failures[:max_lines], sep="\n  ")
        print(f"failed: tests/oracle/run {argument}: {len(failures)} lines, ending with: {failures[-1]}")
    print(f"  ({time.monotonic() - started:.1f} s) oracle {argument}")
    return not failures


def main() -> int:
    options = parse_arguments()
    options.logs.mkdir(parents=True, exist_ok=True)
    data = Path(tempfile.mkdtemp(prefix="ipvland-oracle-", dir="/var/tmp"))  # the daemon reports data on a tmpfs
    oracle = Oracle(Path(os.environ.get("IPVLAND_BIN", "out/bin")).resolve(), options.logs, data)
    outcomes = []
    try:
        concurrently(lambda site: site.boot(), oracle.sites)
        print(f"Docker {oracle.bridge.hosts[0].docker('GET', '/version')['Version']}")
        if options.selftest:
            outcomes.append(
                run_test("--selftest", selftest.TOPOLOGY, lambda: selftest.run(oracle.check), options.lines))
        for topology in (generate(seed) for seeds in options.seeds for seed in seeds):
            outcomes.append(run_test(str(topology.seed), topology, lambda: oracle.check(topology), options.lines))
    finally:
        concurrently(lambda host: host.power_off(), [host for site in oracle.sites for host in site.hosts])
        shutil.rmtree(data)
    print(*(f"{count:>9} {name}" for name, count in sorted(oracle.totals.items())), sep="\n")
    print(f"{outcomes.count(True)} passed, {outcomes.count(False)} failed, 0 skipped")
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
