"""Uses a user's calendars through python3-caldav, and prints what the server answers.

    caldav_client.py CA_FILE URL USER PASSWORD tour
    caldav_client.py CA_FILE URL USER PASSWORD sync TITLE [TOKEN]

"tour" creates a calendar, searches it and removes it. "sync" adds an event to the first calendar, and prints the new
sync token and the events that changed since TOKEN.
"""
import datetime
import importlib
import sys
from typing import Any

caldav: Any = importlib.import_module("caldav")  # The package has no type annotations.


def day(month: int, number: int, hour: int = 0) -> datetime.datetime:
    return datetime.datetime(2030, month, number, hour, tzinfo=datetime.timezone.utc)


def titles(items: Any) -> str:
    return " ".join(sorted(str(item.icalendar_component["summary"]) for item in items))


def tour(principal: Any) -> None:
    calendar = principal.make_calendar(name="Café & more", cal_id="tour")
    print("name:", principal.calendar(name="Café & more").get_display_name())
    calendar.save_event(dtstart=day(1, 7, 9), dtend=day(1, 7, 10), summary="weekly", rrule={"FREQ": "WEEKLY"})
    single = calendar.save_event(dtstart=day(1, 9, 9), dtend=day(1, 9, 10), summary="single")
    task = calendar.save_todo(summary="task", due=day(1, 20))
    print("january:", titles(calendar.search(start=day(1, 1), end=day(2, 1), event=True)))
    print("february:", titles(calendar.search(start=day(2, 1), end=day(3, 1), event=True, expand=True)))
    print("by uid:", titles([calendar.event_by_uid(str(single.icalendar_component["uid"]))]))
    print("busy:", calendar.freebusy_request(day(1, 7), day(1, 10)).data.count("FREEBUSY;"))
    print("open:", titles(calendar.todos()))
    task.complete()
    single.delete()
    print("left:", titles(calendar.events()), len(calendar.todos()))
    print("address:", principal.calendar_user_address_set()[0])
    calendar.delete()
    print("calendars:", len(principal.calendars()))


def sync(principal: Any, title: str, token: str | None = None) -> None:
    calendar = principal.calendars()[0]
    calendar.save_event(dtstart=day(1, 7, 9), dtend=day(1, 7, 10), summary=title)
    changes = calendar.objects_by_sync_token(token, load_objects=True)
    print(changes.sync_token, titles(changes))


def main(ca_file: str, url: str, user: str, password: str, command: str, *arguments: str) -> None:
    client = caldav.DAVClient(url, username=user, password=password, ssl_verify_cert=ca_file)
    client.session.trust_env = False
    if command == "tour":
        tour(client.principal())
    else:
        sync(client.principal(), *arguments)


if __name__ == "__main__":
    main(*sys.argv[1:])
