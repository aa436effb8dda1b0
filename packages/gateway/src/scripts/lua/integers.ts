/** `string.format` and `tonumber` with 64-bit integers. Those of the runtime use a C `long` of 32 bits. */
export const INTEGERS = `
local BASES = {d = 10, i = 10, u = 10, o = 8, x = 16, X = 16}

-- Zero has no digits.
local function digitsOf(base, high, low)
  local digits = ''
  while high > 0 or low > 0 do
    local rest = high % base * 2^32 + low
    local at = rest % base + 1
    digits = ('0123456789abcdef'):sub(at, at) .. digits
    high, low = floor(high / base), floor(rest / base)
  end
  return digits
end

local function formatInteger(number, flags, width, precision, conversion)
  local prefix, digits = ''
  if conversion == 'd' or conversion == 'i' then
    number = toLong(number)
    prefix = number < 0 and '-' or flags:match('%+') or flags:match(' ') or ''
    digits = format('%.0f', math.abs(number))
  else
    digits = digitsOf(BASES[conversion], toUnsignedLong(number))
    if flags:find('#') and conversion == 'o' then digits = '0' .. digits end
    if flags:find('#') and BASES[conversion] == 16 and digits ~= '' then prefix = '0x' end
  end
  digits = ('0'):rep((precision == '' and 1 or tonumber(precision:sub(2)) or 0) - #digits) .. digits
  local padding = (tonumber(width) or 0) - #prefix - #digits
  if flags:find('%-') then
    digits = digits .. (' '):rep(padding)
  elseif flags:find('0') and precision == '' then
    digits = ('0'):rep(padding) .. digits
  else
    prefix = (' '):rep(padding) .. prefix
  end
  return conversion == 'X' and (prefix .. digits):upper() or prefix .. digits
end

local function isWide(value)
  local number = tonumber(value)
  return number and not (number > -1 and number < 2^31)
end

function string.format(...)
  -- This call also validates the arguments.
  local text = resultOf('format', pcall(format, ...))
  local count, args, hasWide = select('#', ...), {...}, false
  for at = 2, count do hasWide = hasWide or isWide(args[at]) end
  if not hasWide then return text end
  local at = 1
  local template = string.gsub(args[1], '%%([-+ #0]*)(%d*)(%.?%d*)(.)', function(flags, width, precision, conversion)
    if conversion == '%' then return end
    at = at + 1
    if not isWide(args[at]) then return end
    local number = tonumber(args[at])
    if conversion == 'c' and number >= 2^31 then args[at] = 0 end
    if not BASES[conversion] then return end
    args[at] = formatInteger(number, flags, width, precision, conversion)
    return '%s'
  end)
  return format(template, unpack(args, 2, count))
end

function _G.tonumber(...)
  local value, base = ...
  local narrow
  if base == nil and value ~= nil then narrow = tonumber(value) else narrow = resultOf('tonumber', pcall(tonumber, ...)) end
  -- The runtime's C library accepts a hexadecimal prefix without digits.
  if narrow == 0 and string.find(value, '[xX]%.?%f[%s%z]') then return nil end
  base = base and toInt(tonumber(base)) or 10
  if narrow == nil or base == 10 then return narrow end
  local sign, digits = string.match(value, '^%s*([-+]?)(%w*)')
  if base == 16 then digits = digits:gsub('^0[xX]', '') end
  local high, low = 0, 0
  for digit in digits:gmatch('.') do
    low = low * base + tonumber(digit, 36)
    high, low = high * base + floor(low / 2^32), low % 2^32
    if high >= 2^32 then return 2^64 end
  end
  if sign == '-' then high, low = negate(high, low) end
  return high * 2^32 + low
end
`;
