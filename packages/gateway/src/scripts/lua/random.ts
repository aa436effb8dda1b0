/** `math.random` with the generator of Redis, which is POSIX `lrand48`, so that a seed gives the same numbers. */
export const RANDOM = `
-- The state has two halves of 24 bits, so that all products are exact.
local high, low

function math.randomseed(seed)
  local state = toInt(numberArgument('randomseed', 1, seed)) % 2^32 * 2^16 + 0x330E
  high, low = floor(state / 2^24), state % 2^24
end

function math.random(...)
  local product = low * 0xECE66D + 11
  high, low = (high * 0xECE66D + low * 0x5DE + floor(product / 2^24)) % 2^24, product % 2^24
  local fraction = (high * 2^7 + floor(low / 2^17)) % (2^31 - 1) / (2^31 - 1)
  local count, first, second = select('#', ...), ...
  if count == 0 then return fraction end
  if count > 2 then fail('wrong number of arguments') end
  local from, to = 1, toInt(numberArgument('random', 1, first))
  if count == 2 then from, to = to, toInt(numberArgument('random', 2, second)) end
  if from > to then badArgument('random', count, 'interval is empty') end
  return floor(fraction * toInt(to - from + 1)) + from
end
`;
