import { REDIS_VERSION } from '../../commands/server.ts';

/** Completes the `redis` table. The runtime's own `call` rounds numeric arguments to 14 digits. */
export const REDIS: string = String.raw`
local runCommand = redis.pcall

-- Valkey's name.
server = redis
redis.REDIS_VERSION = '${REDIS_VERSION}'
redis.REDIS_VERSION_NUM = ${REDIS_VERSION.split('.').reduce((number, part) => 256 * number + Number(part), 0)}
redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL = 0, 1, 2, 2, 3
function redis.replicate_commands() return true end
function redis.set_repl() end
function redis.debug() end
function redis.breakpoint() return false end

function redis.setresp(version)
  if tonumber(version) ~= 2 then fail('the Flotilla gateway supports only redis.setresp(2)') end
end

local function replyBuilder(build)
  return function(...)
    if select('#', ...) == 1 and type((...)) == 'string' then return build(...) end
    return {err = 'ERR wrong number or type of arguments'}
  end
end

redis.status_reply = replyBuilder(function(text) return {ok = text} end)
redis.error_reply = replyBuilder(function(text)
  text = text:match('^%-?(%Z*)')
  local code, message = text:match('^([^ ]*) (.*)')
  return {err = (code or 'ERR') .. ' ' .. (message or text):match('^[\r\n]*(.-)[\r\n]*$')}
end)

function redis.pcall(...)
  local count, args = select('#', ...), {...}
  for at = 1, count do
    local kind = type(args[at])
    if kind == 'number' then
      args[at] = format('%.17g', args[at])
    elseif kind ~= 'string' then
      return {err = 'ERR Lua redis lib command arguments must be strings or integers'}
    end
  end
  return runCommand(unpack(args, 1, count))
end

function redis.call(...)
  local reply = redis.pcall(...)
  if type(reply) ~= 'table' or not reply.err then return reply end
  error(reply)
end

-- The pcall of Redis returns the message of an error reply instead of its table.
local function withMessage(succeeded, ...)
  local message = not succeeded and type((...)) == 'table' and (...).err
  if type(message) == 'string' or type(message) == 'number' then return false, message end
  return succeeded, ...
end
function _G.pcall(...) return withMessage(pcall(...)) end
`;
