-- SPDX-License-Identifier: Apache-2.0
-- For wrk, with one connection for each thread: pushes images with five requests each, a POST and a PUT for
-- a new layer and for the configuration, and then the manifest. formats.py sets `image` and `run`.
local ffi = require("ffi")
ffi.cdef("unsigned char *SHA256(const char *data, size_t size, unsigned char *ret);")

local MANIFEST = "application/vnd.oci.image.manifest.v1+json"
local threads, answers, location, layer = 0, 0
local filler, sum = string.rep("x", 65536 - 32), ffi.new("unsigned char[32]")

local function blob(kind, data)
  ffi.C.SHA256(data, #data, sum)
  local digest = "sha256:" .. ffi.string(sum, 32):gsub(".", function(c) return ("%02x"):format(c:byte()) end)
  local form = '{"mediaType":"application/vnd.oci.image.%s","digest":"%s","size":%d}'
  return {data = data, digest = digest, descriptor = form:format(kind, digest, #data)}
end
local config = blob("config.v1+json", "{}")

local function send(method, path, type, body)
  return wrk.format(method, path, {Authorization = wrk.headers.Authorization, ["Content-Type"] = type}, body)
end

local function upload(b)
  local path = location .. (location:find("?") and "&" or "?") .. "digest=" .. b.digest
  return send("PUT", path, "application/octet-stream", b.data)
end

function setup(thread)
  threads = threads + 1
  thread:set("id", threads)
end

function request()
  local step, base = answers % 5, ("/v2/%s/p%d/"):format(image, id)
  if step == 1 then
    layer = blob("layer.v1.tar", ("%8s%8d%16d"):format(run, id, answers) .. filler)
    return upload(layer)
  elseif step == 3 then
    return upload(config)
  elseif step == 4 then
    local form = '{"schemaVersion":2,"mediaType":"%s","config":%s,"layers":[%s]}'
    return send("PUT", base .. "manifests/t" .. answers, MANIFEST,
                form:format(MANIFEST, config.descriptor, layer.descriptor))
  end
  return send("POST", base .. "blobs/uploads/", nil, "")
end

function response(status, headers)
  answers = answers + 1
  location = (headers.Location or ""):gsub("^https?://[^/]*", "")
end
