-- SPDX-License-Identifier: Apache-2.0
-- For wrk, with one connection for each thread, so that every response can be timed and counted under the
-- kind of its request. mix.py sets `ports`, `tokens`, `packages`, `run`, `file_bytes`, `is_mixed` and `report`.
local ffi = require("ffi")
ffi.cdef([[
  struct timespec { long seconds, nanoseconds; };
  int clock_gettime(int clock, struct timespec *ret);
]])

local CLOCK_MONOTONIC = 1
local threads, time, sent, kind, began = {}, ffi.new("struct timespec"), 0
local fetched = 0
waits = {}

local function now_ms()
  ffi.C.clock_gettime(CLOCK_MONOTONIC, time)
  return tonumber(time.seconds) * 1e3 + tonumber(time.nanoseconds) / 1e6
end

local function any(list)
  return list[math.random(#list)]
end

function setup(thread)
  threads[#threads + 1] = thread
  thread:set("id", #threads)
  thread.addr = wrk.lookup("127.0.0.1", ports[#threads % #ports + 1])[1]
end

function init()
  math.randomseed(id)
  wrk.headers["Accept-Encoding"] = "gzip"
end

-- Of 50 requests, 1 is an upload, 4 are cold fetches, 4 repeat a fetch that a client of another node has
-- made, and 41 read a cached package through a group. Each client begins at another step.
local function next_request()
  local step = is_mixed and (sent + id) % 50 or 2
  if step == 0 then
    local body = ("%s%8d%16d"):format(run, id, sent) .. ("x"):rep(file_bytes - 32)
    return "upload", wrk.format("PUT", ("/files/%s/%d-%d"):format(run, id, sent), nil, body)
  elseif step % 12 == 1 and step < 48 then
    fetched = fetched + 1
    return "cold_fetch", wrk.format("GET", ("/mirror/%s/%d-%d"):format(run, id, fetched))
  elseif step % 12 == 7 and fetched >= 4 then
    local neighbour, number = id > 1 and id - 1 or 2, math.random(math.floor(fetched / 2))
    return "other_node", wrk.format("GET", ("/mirror/%s/%d-%d"):format(run, neighbour, number))
  end
  local path, count = unpack(any(packages))
  return "cached", wrk.format("GET", (path:gsub("#", math.random(count))))
end

function request()
  local text
  wrk.headers["Authorization"] = any(tokens)
  kind, text = next_request()
  sent, began = sent + 1, now_ms()
  return text
end

function response()
  waits[#waits + 1] = ("%s %.2f\n"):format(kind, now_ms() - began)
end

function done()
  local file = assert(io.open(report, "w"))
  for _, thread in ipairs(threads) do
    file:write(table.concat(thread:get("waits")))
  end
  file:close()
end
