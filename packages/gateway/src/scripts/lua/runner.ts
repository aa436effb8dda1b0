import { limits } from '../../limits.ts';

/**
 * Defines the function that compiles and calls a script. The runtime itself loses the message of `error({err = ...})`,
 * replies with the last of several results and does not survive a table that contains itself.
 */
export const RUNNER: string = String.raw`
local RESP3_TYPES = {double = 'number', map = 'table', set = 'table', big_number = 'string', verbatim_string = 'table'}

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
  if type(rawget(value, 'err')) == 'string' then return add('-', value.err:match('^%Z*'):match('^(.-)[\r\n]*$')) end
  if type(rawget(value, 'ok')) == 'string' then return add('+', value.ok:match('^%Z*')) end
  if depth == ${limits.scriptReplyDepth} then error('the reply has more than ' .. depth .. ' levels of tables', 0) end
  for name, fieldKind in pairs(RESP3_TYPES) do
    if type(rawget(value, name)) == fieldKind then error('the Flotilla gateway cannot return the RESP3 type ' .. name, 0) end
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
  if type(message) ~= 'string' then message = 'ERR ' .. tostring(thrown) end
  return {'raised', message, scriptLine() or 0}
end

local globals = getmetatable(_G)

function globals.__index(_, name)
  fail("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'")
end

function globals.run()
  local seed, source = table.remove(ARGV), table.remove(ARGV)
  -- After a space, no source is taken for a binary chunk.
  local script, problem = loadstring(' ' .. source, '@user_script')
  if not script then return {'invalid', problem} end
  if seed == '' then return {'returned', '_', 0} end
  math.randomseed(seed)
  local succeeded, failure = xpcall(function() flatten((script()), 0) end, describe)
  if succeeded then return flat end
  return type(failure) == 'table' and failure or {'raised', 'ERR ' .. tostring(failure), 0}
end
`;

/** The last two elements of `ARGV` are the source and the random seed, which is empty if the script is not to be called. */
export const RUN = 'return getmetatable(_G).run()';
