-- SPDX-License-Identifier: Apache-2.0
-- A script for wrk with one thread: signed S3 requests for numbered keys. wrk_load.py describes the arguments.
-- It prints a line of JSON every second and one at the end, and exits with 1 at the first wrong response.
local ffi = require("ffi")
ffi.cdef [[
typedef struct { uint32_t words[28]; } SHA256_CTX;
int SHA256_Init(SHA256_CTX*);
int SHA256_Update(SHA256_CTX*, const char*, size_t);
int SHA256_Final(uint8_t*, SHA256_CTX*);
typedef struct { long seconds, nanoseconds; } timespec;
int clock_gettime(int, timespec*);
void _exit(int);
]]
local crypto = ffi.load("libcrypto.so.3")
local CLOCK_MONOTONIC, RANDOM_BYTES, PAGE = 1, 16 * 2 ^ 20, 1000
local context, digest, digits = ffi.new("SHA256_CTX"), ffi.new("uint8_t[32]"), ffi.new("uint8_t[64]")
local clock = ffi.new("timespec")

local function now()
  ffi.C.clock_gettime(CLOCK_MONOTONIC, clock)
  return tonumber(clock.seconds) + tonumber(clock.nanoseconds) / 1e9
end

local function sha256(text)
  crypto.SHA256_Init(context)
  crypto.SHA256_Update(context, text, #text)
  crypto.SHA256_Final(digest, context)
  return ffi.string(digest, 32)
end

local function hex(bytes)
  for i = 0, 63 do
    local digit = bit.band(bit.rshift(bytes:byte(bit.rshift(i, 1) + 1), 4 - 4 * bit.band(i, 1)), 15)
    digits[i] = ("0123456789abcdef"):byte(digit + 1)
  end
  return ffi.string(digits, 64)
end

-- Returns HMAC-SHA256 with a key of at most 64 bytes.
local function hmac(key)
  local function padded(mask)
    return ((key .. ("\0"):rep(64 - #key)):gsub(".", function(c) return string.char(bit.bxor(c:byte(), mask)) end))
  end
  local inner, outer = padded(0x36), padded(0x5c)
  return function(text) return sha256(outer .. sha256(inner .. text)) end
end

local options, order, random_bytes, scope, sign = {}
local started, reported, date
local sent, answered, verified, draining = 0, 0, false, false

local function signed(method, path, query, body)
  local names = "host;x-amz-content-sha256;x-amz-date"
  local headers = "host:" .. options.address .. "\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:" .. date .. "\n"
  local canonical = method .. "\n" .. path .. "\n" .. query .. "\n" .. headers .. "\n" .. names .. "\nUNSIGNED-PAYLOAD"
  local signature = hex(sign("AWS4-HMAC-SHA256\n" .. date .. "\n" .. scope .. "\n" .. hex(sha256(canonical))))
  return method .. " " .. path .. (query == "" and "" or "?") .. query .. " HTTP/1.1\r\nHost: " .. options.address ..
    "\r\nx-amz-content-sha256: UNSIGNED-PAYLOAD\r\nx-amz-date: " .. date ..
    "\r\nAuthorization: AWS4-HMAC-SHA256 Credential=" .. options.access_key .. "/" .. scope .. ", SignedHeaders=" ..
    names .. ", Signature=" .. signature .. "\r\nContent-Length: " .. #body .. "\r\n\r\n" .. body
end

local function renew_date()
  date = os.date("!%Y%m%dT%H%M%SZ")
  scope = date:sub(1, 8) .. "/us-east-1/s3/aws4_request"
  sign = hmac(#options.secret_key > 60 and sha256("AWS4" .. options.secret_key) or "AWS4" .. options.secret_key)
  for part in scope:gmatch("[^/]+") do sign = hmac(sign(part)) end
end

local function object_path(position)
  local number = order and order[position] or position
  return string.format("/%s/%05d/%010d", options.bucket, number % options.prefixes, number)
end

local function list(query) return signed("GET", "/" .. options.bucket, query, "") end

-- A prefix after which a whole page of prefixes follows.
local function random_prefix() return string.format("%05d", math.random(0, options.prefixes - PAGE)) end

local OPERATIONS = {
  put = function()
    -- The number keeps a store from deduplicating, and the random bytes from compressing.
    local position, offset = options.first + sent, math.random(RANDOM_BYTES - options.bytes)
    local body = string.format("%010d", position) .. random_bytes:sub(offset, offset + options.bytes - 11)
    return signed("PUT", object_path(position), "", body)
  end,
  delete = function() return signed("DELETE", object_path(options.first + sent), "", "") end,
  get = function() return signed("GET", object_path(math.random(options.first, options.last - 1)), "", "") end,
  first_page = function() return list("list-type=2") end,
  key_page = function() return list("list-type=2&start-after=" .. random_prefix()) end,
  prefix_page = function() return list("delimiter=%2F&list-type=2&start-after=" .. random_prefix()) end,
}

local function report(finished)
  io.write(string.format('{"requests": %d, "seconds": %f, "finished": %s}\n', answered, now() - started, finished))
  io.flush()
end

local function fail(message)
  io.stderr:write(options.operation, ": ", message, "\n")
  ffi.C._exit(1)
end

local function is_expected(status, body)
  if options.operation == "delete" then return status == 204 end
  if options.operation == "put" then return status == 200 end
  if options.operation == "get" then return status == 200 and #body == options.bytes end
  return status == 200 and body:find("<KeyCount>" .. PAGE .. "</KeyCount>", 1, true)
end

function init(arguments)
  for _, argument in ipairs(arguments) do
    local name, value = argument:match("([^=]+)=(.*)")
    options[name] = name:find("_key$") and value or tonumber(value) or value
  end
  if options.shuffled > 0 then
    math.randomseed(1)
    order = ffi.new("int32_t[?]", options.shuffled)
    for i = 0, options.shuffled - 1 do
      local other = math.random(0, i)
      order[i] = order[other]
      order[other] = i
    end
  end
  math.randomseed(now())
  if options.operation == "put" then random_bytes = io.open("/dev/urandom", "rb"):read(RANDOM_BYTES) end
  if random_bytes and options.compressible == 1 then
    random_bytes = random_bytes:sub(1, RANDOM_BYTES / 4):gsub(("."):rep(8), '{"level":"info","id":"%0"}')
  end
  options.limit = (options.operation == "put" or options.operation == "delete") and options.last - options.first
  renew_date()
end

function request()
  if not verified then -- wrk only parses the first request, and does not send it
    verified = true
    return wrk.format()
  end
  if draining then return "" end -- leaves the connection idle
  started = started or now()
  if sent - answered >= options.connections then fail("a connection broke before its response") end
  local text = OPERATIONS[options.operation]()
  sent = sent + 1
  draining = sent == options.limit
  return text
end

function response(status, _, body)
  if not is_expected(status, body) then fail(status .. ", " .. #body .. " bytes: " .. body:sub(1, 500)) end
  answered = answered + 1
  local time = now()
  draining = draining or time - started >= options.seconds
  if draining and answered == sent then
    report(true)
    ffi.C._exit(0)
  elseif time - (reported or started) >= 1 then
    reported = time
    report(false)
    renew_date()
  end
end
