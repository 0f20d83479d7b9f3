"""Those who follow /v1/events for as long as the soak run takes, and come back after each restart."""
import http.client
import json
import re
import threading

from node import Node

ID = re.compile(r'"(?:networkId|endpointId)":"([^"]+)"')


class Follower(threading.Thread):
    """only: journal or state."""

    def __init__(self, path, only, tally, over):
        super().__init__(name=f"follower of {only}", daemon=True)
        self.path, self.only, self.tally, self.over = path, only, tally, over
        self.last = None  # the id to go on from
        self.mentioned = set()  # ids of networks and endpoints in the journal's events
        self.state = {}  # (kind, key) to what the lists show

    def run(self):
        while not self.over.is_set():
            try:
                self.follow()
            except (OSError, http.client.HTTPException):
                self.tally.add(f"{self.only} stream reconnects")
            except Exception as e:  # the others go on, and the run fails
                self.tally.wrong(f"{self.name}: {type(e).__name__}: {e}")
            self.over.wait(.5)

    def follow(self):
        node = Node(self.path)
        node.request("GET", f"/v1/events?only={self.only}", headers={"Last-Event-ID": self.last} if self.last else {})
        answer = node.getresponse()
        if answer.status != 200:
            return
        event, cursor = "", None
        while line := answer.readline():
            word, _, text = line.decode().rstrip("\n").partition(": ")
            if word == "event":
                event, cursor = text, None
            elif word == "id":
                cursor = text
            elif word == "data":
                self.take(event, text)
                self.last = cursor or self.last
            if self.over.is_set():
                break
        node.close()

    def take(self, event, text):
        if event == "journal":
            self.mentioned.update(ID.findall(text))
        elif event == "reset":
            if self.only == "journal":
                raise RuntimeError(f"failed to resume the event stream from {self.last}: {text}")
            self.state.clear()
        elif event == "state":
            change = json.loads(text)
            if change.get("gone"):
                self.state.pop((change["kind"], change["key"]), None)
            else:
                self.state[change["kind"], change["key"]] = change[change["kind"]]

    def names(self, kind):
        return {each["name"] for (of, _), each in list(self.state.items()) if of == kind}
