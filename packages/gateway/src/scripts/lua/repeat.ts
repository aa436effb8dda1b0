/** The runtime's `string.rep` copies single bytes, so a large result would reach the limit of time before that of memory. */
export const REPEAT = `
local runtimeRep = string.rep

function string.rep(...)
  local text, count = ...
  if type(text) ~= 'string' or type(count) ~= 'number' then return resultOf('rep', pcall(runtimeRep, ...)) end
  local result = ''
  count = toInt(count)
  while count > 0 do
    if count % 2 == 1 then result = result .. text end
    count = floor(count / 2)
    if count > 0 then text = text .. text end
  end
  return result
end
`;
