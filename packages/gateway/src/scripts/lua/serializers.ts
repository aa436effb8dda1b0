/** Corrects `cjson.encode` for keys beyond 32 bits, and `cmsgpack.pack` for numbers beyond 64 bits. */
export const SERIALIZERS: string = String.raw`
-- Whether the value contains a sparse array whose indexes have 32 bits.
local function hasSparseArray(value, seen, ratio, safe)
  if type(value) ~= 'table' or seen[value] then return false end
  seen[value] = true
  local count, highest = 0, 0
  for key, element in next, value do
    if hasSparseArray(element, seen, ratio, safe) then return true end
    local isIndex = type(key) == 'number' and key >= 1 and key % 1 == 0
    count, highest = count + 1, math.max(highest, isIndex and key or math.huge)
  end
  return highest < 2^31 and highest > count * ratio and highest > safe
end

-- Redis encodes a table whose keys are timestamps as an object. The runtime takes it for a sparse array.
local function correctJson(library)
  local encode, new, convertSparse = library.encode, library.new, library.encode_sparse_array
  function library.encode(...)
    local succeeded, result = pcall(encode, ...)
    local isSparse = not succeeded and result:find('excessively sparse')
    if isSparse and not hasSparseArray(..., {}, select(2, convertSparse())) then
      convertSparse(true)
      succeeded, result = pcall(encode, ...)
      convertSparse(false)
    end
    return (resultOf('encode', succeeded, result))
  end
  function library.new() return correctJson(new()) end
  return library
end
correctJson(cjson)

local packClamped = cmsgpack.pack
local CLAMPED_MAX, CLAMPED_MIN = packClamped(2^64), packClamped(-2^64)
local PACK_DEPTH = 16

local function packExactly(value, depth)
  if type(value) == 'number' and (value >= 2^63 or value < -2^63) then
    local float = packNarrow('>f', value)
    return unpackNarrow('>f', float) == value and '\202' .. float or '\203' .. packNarrow('>d', value)
  end
  if type(value) ~= 'table' then return packClamped(value) end
  if depth == PACK_DEPTH then return packClamped(nil) end
  local count, length, parts = 0, 0, {}
  for _ in next, value do count = count + 1 end
  for at in ipairs(value) do length = at end
  local isArray = count == length
  for key, element in (isArray and ipairs or pairs)(value) do
    parts[#parts + 1] = (isArray and '' or packExactly(key, depth + 1)) .. packExactly(element, depth + 1)
  end
  local head = count < 16 and string.char((isArray and 0x90 or 0x80) + count)
    or count < 2^16 and packNarrow('>BH', isArray and 0xDC or 0xDE, count)
    or packNarrow('>BI', isArray and 0xDD or 0xDF, count)
  return head .. concat(parts)
end

function cmsgpack.pack(...)
  local bytes = resultOf('pack', pcall(packClamped, ...))
  if not (bytes:find(CLAMPED_MAX, 1, true) or bytes:find(CLAMPED_MIN, 1, true)) then return bytes end
  local values = {...}
  for at = 1, select('#', ...) do values[at] = packExactly(values[at], 0) end
  return concat(values)
end
`;
