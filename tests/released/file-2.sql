PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE kv(key TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL DEFAULT '') WITHOUT ROWID;
CREATE TABLE kv_log(revision INTEGER PRIMARY KEY AUTOINCREMENT, key BLOB NOT NULL UNIQUE, gone INTEGER NOT NULL);
INSERT INTO kv_log VALUES(4,X'2f61',1);
CREATE TABLE kv_meta(id INTEGER PRIMARY KEY CHECK(id = 1), version INTEGER NOT NULL, identity TEXT NOT NULL, keep INTEGER NOT NULL, floor INTEGER NOT NULL);
INSERT INTO kv_meta VALUES(1,2,'97354a2aa96968e07db5a11ff3ae8562',1000000,0);
CREATE TABLE kv_history(id INTEGER PRIMARY KEY CHECK(id = 1), keep_ms INTEGER NOT NULL, floor INTEGER NOT NULL, clock INTEGER NOT NULL);
INSERT INTO kv_history VALUES(1,3153600000000,1,0);
CREATE TABLE kv_times(first INTEGER PRIMARY KEY, ms INTEGER NOT NULL);
INSERT INTO kv_times VALUES(1,1798298199632);
INSERT INTO kv_times VALUES(2,1798298199636);
INSERT INTO kv_times VALUES(3,1798298199697);
INSERT INTO kv_times VALUES(4,1798298199766);
CREATE TABLE kv_past(revision INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB);
INSERT INTO kv_past VALUES(2,X'2f61','1');
INSERT INTO kv_past VALUES(3,X'2f61','2');
INSERT INTO kv_past VALUES(4,X'2f61',NULL);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('kv_log',4);
CREATE UNIQUE INDEX kv_bytes ON kv(CAST(key AS BLOB));
CREATE INDEX kv_gone ON kv_log(revision) WHERE gone;
CREATE TRIGGER kv_inserted AFTER INSERT ON kv BEGIN
 DELETE FROM kv_log WHERE key = CAST(NEW.key AS BLOB);
 INSERT OR ROLLBACK INTO kv_log(key, gone)
  VALUES(CAST(NEW.key AS BLOB), 0);
END;
CREATE TRIGGER kv_updated AFTER UPDATE OF key, value ON kv BEGIN
 DELETE FROM kv_log WHERE key = CAST(OLD.key AS BLOB);
 DELETE FROM kv_log WHERE key = CAST(NEW.key AS BLOB);
 INSERT OR ROLLBACK INTO kv_log(key, gone)
  SELECT CAST(OLD.key AS BLOB), 1
  WHERE CAST(OLD.key AS BLOB) <> CAST(NEW.key AS BLOB);
 INSERT OR ROLLBACK INTO kv_log(key, gone)
  VALUES(CAST(NEW.key AS BLOB), 0);
END;
CREATE TRIGGER kv_deleted AFTER DELETE ON kv BEGIN
 DELETE FROM kv_log WHERE key = CAST(OLD.key AS BLOB);
 INSERT OR ROLLBACK INTO kv_log(key, gone)
  VALUES(CAST(OLD.key AS BLOB), 1);
END;
CREATE TRIGGER kv_trimmed AFTER INSERT ON kv_log WHEN NEW.gone BEGIN
 UPDATE OR ROLLBACK kv_meta SET floor =
  (SELECT max(revision) FROM kv_log
   WHERE gone AND revision <= NEW.revision - keep)
  WHERE EXISTS(SELECT 1 FROM kv_log
   WHERE gone AND revision <= NEW.revision - keep);
 DELETE FROM kv_log WHERE gone
  AND revision <= (SELECT NEW.revision - keep FROM kv_meta);
END;
CREATE INDEX kv_past_keys ON kv_past(key);
CREATE INDEX kv_past_gone ON kv_past(key) WHERE value IS NULL;
CREATE TRIGGER kv_inserting BEFORE INSERT ON kv
 WHEN sqlite_source_id() IS NOT NULL BEGIN
 INSERT OR ROLLBACK INTO kv_past SELECT revision, key,
  (SELECT value FROM kv WHERE CAST(key AS BLOB) = CAST(NEW.key AS BLOB))
  FROM kv_log WHERE key = CAST(NEW.key AS BLOB) AND NOT gone
  ON CONFLICT(revision) DO NOTHING;
END;
CREATE TRIGGER kv_updating BEFORE UPDATE OF key, value ON kv BEGIN
 INSERT OR ROLLBACK INTO kv_past SELECT revision, key,
  OLD.value
  FROM kv_log WHERE key = CAST(OLD.key AS BLOB) AND NOT gone
  ON CONFLICT(revision) DO NOTHING;
END;
CREATE TRIGGER kv_renaming BEFORE UPDATE OF key ON kv BEGIN
 INSERT OR ROLLBACK INTO kv_past SELECT revision, key,
  (SELECT value FROM kv WHERE CAST(key AS BLOB) = CAST(NEW.key AS BLOB))
  FROM kv_log WHERE key = CAST(NEW.key AS BLOB) AND NOT gone
  ON CONFLICT(revision) DO NOTHING;
END;
CREATE TRIGGER kv_deleting BEFORE DELETE ON kv BEGIN
 INSERT OR ROLLBACK INTO kv_past SELECT revision, key,
  OLD.value
  FROM kv_log WHERE key = CAST(OLD.key AS BLOB) AND NOT gone
  ON CONFLICT(revision) DO NOTHING;
END;
CREATE TRIGGER kv_logged AFTER INSERT ON kv_log
 WHEN NEW.gone OR sqlite_source_id() IS NOT NULL AND
 (SELECT clock FROM kv_history) >= 0 BEGIN
 INSERT OR ROLLBACK INTO kv_past SELECT NEW.revision, NEW.key, NULL
  WHERE NEW.gone;
 UPDATE OR ROLLBACK sqlite_sequence SET seq = NEW.revision
  WHERE name = 'kv_log';
 UPDATE OR ROLLBACK kv_history SET clock =
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INT)
  WHERE id = 1 AND clock >= 0 AND clock <>
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INT);
END;
CREATE TRIGGER kv_clocked AFTER UPDATE OF clock ON kv_history
 WHEN NEW.clock > 0 BEGIN
 INSERT OR ROLLBACK INTO kv_times VALUES(
  (SELECT max(revision) FROM kv_log),
  max((SELECT ms FROM kv_times ORDER BY first DESC LIMIT 1),
  CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INT)));
END;
CREATE TRIGGER kv_timed AFTER INSERT ON kv_times
 WHEN (SELECT ms FROM kv_times ORDER BY first LIMIT 1 OFFSET 1) <
 CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INT) -
 (SELECT keep_ms FROM kv_history) BEGIN
 UPDATE OR ROLLBACK kv_history SET floor =
  (SELECT coalesce(min(CASE WHEN ms + keep_ms >=
   CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INT)
   THEN first END), max(first)) - 1
   FROM (SELECT first, ms FROM kv_times ORDER BY first LIMIT 32));
END;
CREATE TRIGGER kv_pruned AFTER UPDATE OF floor ON kv_history BEGIN
 DELETE FROM kv_past WHERE revision IN
  (SELECT (SELECT p.revision FROM kv_past p WHERE p.key = c.key
    AND p.revision < c.revision ORDER BY p.revision DESC LIMIT 1)
   FROM (SELECT key, revision FROM kv_past
    WHERE revision > OLD.floor AND revision <= NEW.floor
    UNION ALL SELECT key, revision FROM kv_log
    WHERE revision > OLD.floor AND revision <= NEW.floor) c);
 DELETE FROM kv_past WHERE +value IS NULL
  AND revision > OLD.floor AND revision <= NEW.floor;
 DELETE FROM kv_times WHERE first <
  (SELECT max(first) FROM kv_times WHERE first <= NEW.floor);
END;
COMMIT;
