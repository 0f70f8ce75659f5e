-- The table that sqliteStore has added in 0.9. Later releases must read it, so never change this file.
CREATE TABLE rookery_lease (id INTEGER PRIMARY KEY, token TEXT NOT NULL);
INSERT INTO rookery_lease VALUES (1, '1799427600000 0.5');
