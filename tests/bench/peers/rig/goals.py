"""The goals, each as what of the results is held against what, and how far it may be off."""
from dataclasses import dataclass
from statistics import median


class Seen:
    """Results by section and system; medians where there are several."""

    def __init__(self, records):
        self.records = records

    def __call__(self, section, system, value, **more):
        """None: not measured."""
        found = [
            r[value] for r in self.records
            if r["section"] == section and r["system"] == system and r.get(value) is not None and all(r.get(k) == v for k, v in more.items())]
        return median(found) if found and not isinstance(found[0], list) else (found[-1] if found else None)


@dataclass
class Row:
    work: str
    unit: str
    ours: object
    other: str
    theirs: object
    most: float | None = None
    least: float | None = None
    paired: float | None = None  # the median of the ratios within each round, if there are rounds

    @property
    def ratio(self):
        if self.paired is not None:
            return self.paired
        return self.ours / self.theirs if self.ours is not None and self.theirs else None

    @property
    def goal(self):
        if self.most is None and self.least is None:
            return "-"
        number = f"{self.most if self.least is None else self.least:g}"
        return ("at most " if self.least is None else "at least ") + (f"{number} times" if self.other else f"{number} {self.unit}")

    @property
    def met(self):
        value = self.ratio if self.other else self.ours
        if value is None or (self.most is None and self.least is None):
            return "-"
        return "yes" if (self.most is None or value <= self.most) and (self.least is None or value >= self.least) else "**no**"


def rows(seen):
    return [*_containers(seen), *_one(seen), *_many(seen), *_events(seen), *_endpoints(seen), *_among_many(seen), *_growth(seen), *_cluster(seen), *_nat(seen)]


def _containers(seen):
    for r in seen.records:
        if r["section"] == "containers" and not r["system"].startswith("ipvland"):
            ours = seen("containers", "ipvland", "ms", what=r["what"])
            most = 0.5 if r["system"].endswith("host-local") else {"nat=on": 0.85, "link=macvlan": 1.05}.get(r["what"].split(",")[0], 1)
            yield Row(f"{r['what']}, {r['kind']} links", "ms", ours, r["system"], r["ms"], most, paired=r["ratio"])


def _growth(seen):
    """The daemon's CPU time at ten times the size."""
    series = [(section, "ipvland", "core_ms", {}) for section in ("label update", "macvlan join", "L3 join", "doctor per endpoint")]
    series += [("policy growth", "closed", "ms", {"what": what}) for what in ("join", "leave")]
    series += [("policy rule growth", "closed", "ms", {"what": what}) for what in ("other containers", "the same containers")]
    for section, system, value, more in series:
        found = [r[value] for r in seen.records if {"section": section, "system": system, **more}.items() <= r.items()]
        if found:
            yield Row(", ".join([section, *more.values(), "CPU time"]), "ms", found[-1], "a tenth of the size", found[0], 2)
    closed, opened = (seen("policy NAT join", kind, "ms", what="elapsed") for kind in ("closed", "open"))
    yield Row("join on a closed NAT network", "ms", closed, "an open one", opened, 1.5)


def _cluster(seen):
    for role in ("leader", "follower"):
        ours, put, read = (seen("fleet claim", "ipvland", value, what=f"on_{role}") for value in ("claim_ms", "etcd_put_ms", "etcd_read_ms"))
        yield Row(f"a claim on the {role}", "ms", ours, "etcd3", put and put - read)
    yield Row("anonymous memory of an idle member", "MiB", seen("fleet idle", "ipvland", "median", what="anonymous_mib", hosts=3), "", None, 30)


def _nat(seen):
    for path in ("outbound", "published port", "same host, direct", "same host, hairpin", "other host"):
        for mode in ("nat=on", "pods"):
            ours, paired = (seen("nat", mode, value, what=path, unit="Mbit/s") for value in ("value", "ratio"))
            yield Row(f"throughput, {path}, {mode}", "Mbit/s", ours, "bridge", seen("nat", "bridge", "value", what=path, unit="Mbit/s"),
                      least=None if mode == "pods" and path.startswith("same host") else 0.98, paired=paired)
    ours, paired = (seen("nat", "nat=on", value, what="same host, direct", unit="us") for value in ("value", "ratio"))
    yield Row("round trip between siblings, nat=on", "us", ours, "bridge",
              seen("nat", "bridge", "value", what="same host, direct", unit="us"), most=1, paired=paired)


def _one(seen):
    for table in (0, 10_000, 99_000):
        work, ours = f"one route, table of {table:,}", seen("one", "ipvland", "p50_ms", table=table)
        for name in ("bird", "etcd3", "etcd"):
            yield Row(f"{work}, p50", "ms", ours, name, seen("one", name, "p50_ms", table=table))
        yield Row(f"{work}, p99", "ms", seen("one", "ipvland", "p99_ms", table=table), "etcd3", seen("one", "etcd3", "p99_ms", table=table))
    ours = seen("one", "ipvland", "p50_ms", table=0)
    for name in ("gobgp", "frr", "limit"):
        yield Row("one route, table of 0, p50", "ms", ours, name, seen("one", name, "p50_ms", table=0))
    yield Row("one route, block already owned", "ms", seen("flip", "ipvland", "p50_ms", what="begins"), "bird", seen("flip", "bird", "p50_ms", what="begins"))
    yield Row("one route withdrawn (its endpoint's link is deleted first)", "ms", seen("flip", "ipvland", "p50_ms", what="ends"), "bird", seen("flip", "bird", "p50_ms", what="ends"))


def _many(seen):
    for count in (10_000, 100_000):
        for section in ("announced", "withdrawn"):
            ours = seen(section, "ipvland", "s", n=count)
            for name, most in (("bird", .9), ("limit", 1.25), ("frr", None), ("etcd", None), ("etcd3", None), ("gobgp", None)):
                theirs = seen(section, name, "s", n=count)
                if theirs is not None:
                    yield Row(f"{count:,} routes {section} in bulk", "s", ours, name, theirs, most)
        memory = seen("announced", "ipvland", "rss_mib", n=count)
        yield Row(f"{count:,} routes: RSS of the origin", "MiB", memory and memory[0], "", None, 200 if count == 100_000 else None)


def _events(seen):
    yield Row("late joiner, 10,000 routes: time from membership to full sync", "s", seen("late", "ipvland", "after_s"), "", None, 1.5)
    yield Row("late joiner, 10,000 routes: time from daemon start to full sync", "s", seen("late", "ipvland", "s"), "bird", seen("late", "bird", "s"))
    yield Row("host link down: 1,000 routes withdrawn", "s", seen("lost", "ipvland", "gone_s"), "", None, .9)
    for name in ("frr", "bird"):
        yield Row("host link down, compared with BFD", "s", seen("lost", "ipvland", "gone_s"), name, seen("lost", name, "gone_s"))
    yield Row("host link up: routes restored", "s", seen("lost", "ipvland", "back_s"), "frr", seen("lost", "frr", "back_s"))
    gone = seen("killed", "ipvland", "lost")
    yield Row("daemon killed for 15 s: routes lost on other hosts", "routes", gone and max(gone), "", None, 0)
    for name in ("bird", "frr"):
        theirs = seen("killed", name, "lost")
        yield Row("the same", "routes", gone and max(gone), name, theirs and max(theirs))


    alarms = seen("busy", "ipvland", "lost")
    yield Row(f"{seen('busy', 'ipvland', 'minutes') or 60:g} minutes of CPU overload: routes lost on other hosts", "routes", alarms and max(alarms), "", None, 0)


def _endpoints(seen):
    for links, what in ((1_000, "1,000 endpoints, 20,000 events"), (0, "1,000 endpoints, all links missing")):
        yield Row(f"restart after SIGKILL: {what}", "s", seen("restart", "ipvland", "s", links=links), "", None, 1.5)
    yield Row("restart after SIGKILL: one million events", "s", seen("long past", "ipvland", "s"), "", None, 1.5)
    ours = seen("join", "ipvland", "p50_ms", clients=1, held=0)
    yield Row("join by API, one client, p50", "ms", ours, "", None, 3)
    yield Row("join by API, one client, p50", "ms", ours, "limit", seen("join", "limit", "p50_ms", held=0), 4)
    yield Row("the same on a host with 4,000 endpoints", "ms", seen("join", "ipvland", "p50_ms", clients=1, held=4_000), "limit", seen("join", "limit", "p50_ms", held=4_000))
    yield Row("the same", "ms", seen("join", "ipvland", "p50_ms", clients=1, held=4_000), "itself", ours)
    yield Row("join by API, 64 clients", "per s", seen("join", "ipvland", "per_s", clients=64, held=0), "", None, least=800)
    for held, least in ((0, 6), (4_000, 10)):
        yield Row(f"sequential joins, CNI with {held:,} leases", "per s", seen("join", "ipvland", "per_s", clients=1, held=0), "cni", seen("join", "cni", "per_s", held=held), least=least)
    leave, leaves = seen("leave", "ipvland", "p50_ms", clients=1), seen("leave", "ipvland", "per_s", clients=64)
    yield Row("leave, one client, p50", "ms", leave, "a join", ours, 1.5)
    yield Row("the same", "ms", leave, "limit", seen("leave", "limit", "p50_ms", held=0))
    yield Row("leave, 64 clients", "per s", leaves, "", None, least=2_000)
    yield Row("the same", "per s", leaves, "limit", seen("leave", "limit", "per_s", held=0))
    for clients, value, unit, goal in ((1, "p50_ms", "ms", {"most": 1.3}), (64, "per_s", "per s", {"least": 2})):
        work = "allocation, one client, p50" if clients == 1 else "allocation, 64 clients"
        ours = seen("allocate", "ipvland", value, clients=clients, held=0)
        yield Row(work, unit, ours, "etcd", seen("allocate", "etcd", value, clients=clients), **goal)
        yield Row("the same with 5,000 addresses in cooldown", unit, seen("allocate", "ipvland", value, clients=clients, resting=5_000), "itself", ours)
        yield Row("the same with 60,000 addresses in use", unit, seen("allocate", "ipvland", value, clients=clients, held=60_000), "itself", ours,
                  **({"most": 1.3} if clients == 1 else {"least": 1}))


def _among_many(seen):
    for section, what, unit, marks in (
            ("create", "create a network, among {:,} on the host", "ms", (100, 1_000, 2_400, 10_000)),
            ("join among many", "join an endpoint, among {:,} on the host", "ms", (10_000,)),
            ("create beside others", "create a network, with {:,} endpoints on other hosts", "ms", (100_000,)),
            ("join beside others", "join an endpoint, with {:,} endpoints on other hosts", "ms", (100_000,))):
        for held in marks:
            ours = seen(section, "ipvland", "p50_ms", held=held)
            yield Row(f"{what.format(held)}, p50", unit, ours, "itself", seen(section, "ipvland", "p50_ms", held=0), 1.5)
            if (theirs := seen(section, "released", "p50_ms", held=held)) is not None:
                yield Row("the same", unit, ours, "released", theirs)
    yield Row("startup with 10,000 endpoints", "s", seen("start with many", "ipvland", "s", held=10_000), "", None, 3)
