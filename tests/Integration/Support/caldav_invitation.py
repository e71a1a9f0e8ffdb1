"""Invites a user through python3-caldav, accepts from that user's scheduling inbox, and prints the answer.

    caldav_invitation.py URL ORGANIZER PASSWORD ATTENDEE PASSWORD
"""
import importlib
import sys
import time
from typing import Any

caldav: Any = importlib.import_module("caldav")  # The package has no type annotations.

EVENT = """BEGIN:VCALENDAR
VERSION:2.0
PRODID:test
BEGIN:VEVENT
UID:python@example.test
DTSTAMP:20260101T000000Z
DTSTART:20600105T100000Z
DTEND:20600105T110000Z
SUMMARY:Review
END:VEVENT
END:VCALENDAR
"""


def log_in(url: str, user: str, password: str) -> Any:
    return caldav.DAVClient(url, username=user, password=password, ssl_verify_cert=False).principal()


def first_message(principal: Any) -> Any:
    for _ in range(600):
        for item in principal.schedule_inbox().get_items():
            return item
        time.sleep(0.1)
    sys.exit("The scheduling inbox is still empty.")


def main() -> None:
    organizer = log_in(sys.argv[1], sys.argv[2], sys.argv[3])
    attendee = log_in(sys.argv[1], sys.argv[4], sys.argv[5])
    event = organizer.calendars()[0].save_with_invites(EVENT, [attendee])
    first_message(attendee).accept_invite()
    first_message(organizer)
    event.load()
    print(event.icalendar_component["attendee"].params["PARTSTAT"], len(attendee.calendars()[0].events()))


if __name__ == "__main__":
    main()
