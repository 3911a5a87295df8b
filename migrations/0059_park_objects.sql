-- The bytes of indexes that a full bucket has rejected (pantera/meta/artifacts/parked.h).
CREATE TABLE parked_piece (
    key TEXT NOT NULL,
    position INTEGER NOT NULL,              -- of the piece's first byte in the object
    size INTEGER NOT NULL,
    data BLOB NOT NULL,
    PRIMARY KEY (key, position)
);
CREATE INDEX parked_piece_by_size ON parked_piece (size);
