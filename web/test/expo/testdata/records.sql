-- A database as the first sqliteStore wrote it. Later releases must read it, so never change this file.
CREATE TABLE rookery_records (key TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL);
INSERT INTO rookery_records VALUES ('owner', 'alice');
INSERT INTO rookery_records VALUES ('a%0000b', '100%0025 grün %d83d%de00');
