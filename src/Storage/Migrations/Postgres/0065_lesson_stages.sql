CREATE INDEX CONCURRENTLY junk_lesson_by_stage ON junk_lesson (stage, at, kind, mailbox);
