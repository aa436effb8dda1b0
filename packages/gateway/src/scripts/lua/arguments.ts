/** Lua helpers with which a replacement checks and converts its arguments as a C function of 64-bit Redis does. */
export const ARGUMENTS = `
local floor, ceil, concat, format, tonumber = math.floor, math.ceil, table.concat, string.format, tonumber
local type, select, pcall, unpack = type, select, pcall, unpack

-- Without the debug library, only error() tells the line of a stack frame. A tail call leaves none.
local function scriptLine()
  for level = 3, 12 do
    local line = select(2, pcall(error, '', level)):match('^user_script:(%d+)')
    if line then return tonumber(line) end
  end
end

local function fail(message)
  local line = scriptLine()
  error(line and 'user_script:' .. line .. ': ' .. message or message, 0)
end

local function badArgument(name, at, problem)
  fail(format("bad argument #%d to '%s' (%s)", at, name, problem))
end

-- Takes the results of pcall for a function of the runtime, and reports its error as that of the replacement.
local function resultOf(name, succeeded, result)
  if not succeeded then fail((result:gsub("to '%?'", "to '" .. name .. "'", 1))) end
  return result
end

local function numberArgument(name, at, value)
  return tonumber(value) or badArgument(name, at, 'number expected, got ' .. type(value))
end

local function stringArgument(name, at, value)
  local kind = type(value)
  if kind ~= 'string' and kind ~= 'number' then badArgument(name, at, 'string expected, got ' .. kind) end
  return value .. ''
end

-- C does not define the conversion of a number that is out of range. These functions follow x86-64.
local function toLong(number)
  if not (number >= -2^63 and number < 2^63) then return -2^63 end
  return number < 0 and ceil(number) or floor(number)
end

local function toInt(number)
  return (toLong(number) % 2^32 + 2^31) % 2^32 - 2^31
end

-- Returns the upper and the lower 32 bits.
local function toUnsignedLong(number)
  if number >= 2^64 then return 0, 0 end
  if not (number >= 2^63) then number = toLong(number) end
  return floor(number / 2^32) % 2^32, number % 2^32
end

local function negate(high, low)
  return (-high - (low > 0 and 1 or 0)) % 2^32, -low % 2^32
end
`;
