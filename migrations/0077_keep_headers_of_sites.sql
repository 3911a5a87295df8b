-- For the copies of a download site. Other rows have NULL.
ALTER TABLE upstream ADD COLUMN link TEXT; -- the Link header; targets that begin with '/' are the proxy's
ALTER TABLE upstream ADD COLUMN accept TEXT; -- the request's Accept header, if the response varies by it
ALTER TABLE upstream ADD COLUMN outdated_ms INTEGER; -- when its checksum, signature or file got new bytes
ALTER TABLE upstream ADD COLUMN seen_ms INTEGER; -- when these bytes were first cached
