import { REDIS_VERSION } from '../commands/server.ts';
import { limits } from '../limits.ts';

/**
 * The Lua code that compiles and calls a script. It corrects where the runtime differs from Redis: the runtime rounds
 * numeric arguments to 14 digits, loses the message of `error({err = ...})`, replies with the last of several results
 * and does not survive a table that contains itself.
 *
 * The last two elements of `ARGV` are the source and the random seed, which is empty if the script is not to be called.
 */
const BODY = `
local seed, source = table.remove(ARGV), table.remove(ARGV)
local script, problem = loadstring('local redis = ...;' .. source, '@user_script')
if not script then return {'invalid', problem} end
if seed == '' then return {'returned', '_', 0} end
math.randomseed(tonumber(seed))

local api = {
  REDIS_VERSION = '${REDIS_VERSION}',
  REDIS_VERSION_NUM = ${REDIS_VERSION.split('.').reduce((number, part) => 256 * number + Number(part), 0)},
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  replicate_commands = function() return true end,
  set_repl = function() end,
  setresp = function(version)
    if tonumber(version) ~= 2 then error('the Flotilla gateway supports only redis.setresp(2)', 2) end
  end,
}
for name, value in pairs(redis) do api[name] = api[name] or value end

local function send(...)
  local count, args = select('#', ...), {...}
  for at = 1, count do
    local kind = type(args[at])
    if kind == 'number' then
      args[at] = string.format('%.17g', args[at])
    elseif kind ~= 'string' then
      return {err = 'ERR Lua redis lib command arguments must be strings or integers'}
    end
  end
  return redis.pcall(unpack(args, 1, count))
end

local commandError
api.pcall = send
api.call = function(...)
  local reply = send(...)
  if type(reply) ~= 'table' or not reply.err then return reply end
  commandError = reply.err
  error(commandError, 0)
end

local flat, length = {'returned'}, 1
local function add(kind, value)
  flat[length + 1], flat[length + 2], length = kind, value, length + 2
end

local function flatten(value, depth)
  local kind = type(value)
  if kind == 'string' then return add('$', value) end
  if kind == 'number' then return add(':', value) end
  if value == true then return add(':', 1) end
  if kind ~= 'table' then return add('_', 0) end
  if type(rawget(value, 'err')) == 'string' then return add('-', value.err) end
  if type(rawget(value, 'ok')) == 'string' then return add('+', value.ok) end
  if depth == ${limits.scriptReplyDepth} then error('the reply has more than ' .. depth .. ' levels of tables', 0) end
  for _, name in ipairs({'double', 'map', 'set', 'big_number', 'verbatim_string'}) do
    if rawget(value, name) then error('the Flotilla gateway cannot return the RESP3 type ' .. name, 0) end
  end
  add('*', 0)
  local head = length
  for at, element in ipairs(value) do
    flat[head] = at
    flatten(element, depth + 1)
  end
end

local function describe(thrown)
  local message = type(thrown) == 'table' and rawget(thrown, 'err')
  if type(message) ~= 'string' then
    message = commandError and thrown == commandError and thrown or 'ERR ' .. tostring(thrown)
  end
  -- Without the debug library, only error() tells the line of a stack frame.
  for level = 3, 8 do
    local line = select(2, pcall(error, '', level)):match('^user_script:(%d+)')
    if line then return {'raised', message, tonumber(line)} end
  end
  return {'raised', message, 0}
end

local succeeded, failure = xpcall(function() flatten((script(api)), 0) end, describe)
if succeeded then return flat end
return type(failure) == 'table' and failure or {'raised', 'ERR ' .. tostring(failure), 0}
`;

/** It has a name of its own, so that its lines are not taken for those of the script. */
export const PRELUDE: string = `return loadstring([==[${BODY}]==], '=gateway')()`;
