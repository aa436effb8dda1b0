/** The `struct` library with the sizes and integers of a 64-bit machine. */
export const STRUCT: string = String.raw`
local packNarrow, unpackNarrow = struct.pack, struct.unpack
local SIZES = {b = 1, B = 1, h = 2, H = 2, i = 4, I = 4, l = 8, L = 8, T = 8, f = 4, d = 8, x = 1, c = 1, s = 0}

-- Calls visit(option, size, offset, order) for each field, which returns its actual size. Returns the final offset.
local function eachField(name, layout, offset, visit)
  local order, alignment = '<', 1
  for option, digits in stringArgument(name, 1, layout):match('^%Z*'):gmatch('(.)(%d*)') do
    local number = option:find('[iIc!]') and tonumber(digits)
    if number and number >= 2^31 then fail('integral size overflow') end
    if SIZES[option] then
      local size = number or SIZES[option]
      if option ~= 'c' and size > 0 then
        if size > 32 then fail('integral size ' .. size .. ' is larger than limit of 32') end
        local unit = math.min(size, alignment)
        offset = offset + bit.band(unit - bit.band(offset, unit - 1), unit - 1)
      end
      offset = offset + visit(option, size, offset, order)
    elseif option == '!' then
      alignment = number or 8
      if math.frexp(alignment) ~= 0.5 then fail('alignment ' .. alignment .. ' is not a power of 2') end
    elseif option == '<' or option == '>' then
      order = option
    elseif option ~= ' ' and not (name == 'size' and option:find('%w')) then
      badArgument(name, 1, "invalid format option '" .. option .. "'")
    end
    if digits ~= '' and not number and name ~= 'size' then
      badArgument(name, 1, "invalid format option '" .. digits:sub(1, 1) .. "'")
    end
  end
  return offset
end

local function packInteger(number, size, order)
  local high, low = toUnsignedLong(number)
  local bytes = packNarrow('<I4I4', low, high):sub(1, size) .. ('\0'):rep(size - 8)
  return order == '>' and bytes:reverse() or bytes
end

local function unpackInteger(bytes, isSigned, order)
  if order == '>' then bytes = bytes:reverse() end
  -- Beyond 8 bytes, the position of the sign wraps around.
  local signAt = (#bytes - 1) % 8 + 1
  if isSigned and bytes ~= '' and (bytes:byte(signAt) > 127 or bytes:sub(signAt + 1, 8):find('%Z')) then
    bytes = bytes:sub(1, signAt - 1) .. string.char(bit.bor(bytes:byte(signAt), 128)) .. ('\255'):rep(7)
  end
  local low, high = unpackNarrow(isSigned and '<I4i4' or '<I4I4', bytes .. ('\0'):rep(8))
  return high * 2^32 + low
end

function struct.pack(...)
  local args, at, parts, length = {...}, 1, {}, 0
  eachField('pack', args[1], 0, function(option, size, offset, order)
    local bytes = '\0'
    if option ~= 'x' then at = at + 1 end
    if option == 'c' or option == 's' then
      bytes = stringArgument('pack', at, args[at])
      if #bytes < size then badArgument('pack', at + 1, 'string too short') end
      bytes = option == 's' and bytes .. '\0' or size > 0 and bytes:sub(1, size) or bytes
    elseif option == 'f' or option == 'd' then
      bytes = packNarrow(order .. option, numberArgument('pack', at, args[at]))
    elseif option ~= 'x' then
      bytes = packInteger(numberArgument('pack', at, args[at]), size, order)
    end
    parts[#parts + 1], length = ('\0'):rep(offset - length) .. bytes, offset + #bytes
    return #bytes
  end)
  return concat(parts)
end

function struct.unpack(layout, data, start)
  data = stringArgument('unpack', 2, data)
  start = start == nil and 1 or toLong(numberArgument('unpack', 3, start))
  if start == 0 then badArgument('unpack', 3, 'offset must be 1 or greater') end
  local values = {}
  local finish = eachField('unpack', layout, start - 1, function(option, size, offset, order)
    if offset < 0 or offset > #data then badArgument('unpack', 2, 'data string too short') end
    if option == 's' then
      size = (data:find('\0', offset + 1, true) or fail('unfinished string in data')) - offset
    elseif option == 'c' and size == 0 then
      local high, low = toUnsignedLong(tonumber((table.remove(values))) or fail("format 'c0' needs a previous size"))
      size = high * 2^32 + low
    end
    if offset + size > #data then badArgument('unpack', 2, 'data string too short') end
    local bytes = data:sub(offset + 1, offset + size)
    if option == 'c' or option == 's' then
      values[#values + 1] = option == 's' and bytes:sub(1, -2) or bytes
    elseif option == 'f' or option == 'd' then
      values[#values + 1] = unpackNarrow(order .. option, bytes)
    elseif option ~= 'x' then
      values[#values + 1] = unpackInteger(bytes, option:find('%l'), order)
    end
    return size
  end)
  values[#values + 1] = finish + 1
  return unpack(values)
end

function struct.size(layout)
  return (eachField('size', layout, 0, function(option, size)
    if option == 's' then badArgument('size', 1, "option 's' has no fixed size") end
    if option == 'c' and size == 0 then badArgument('size', 1, "option 'c0' has no fixed size") end
    return size
  end))
end
`;
