import { hash } from 'node:crypto';

const sha = (source: string): string => hash('sha1', source);

/** They cover the conversions between Lua and replies, the libraries and the errors. None fails after a write. */
const SOURCES = String.raw`return
return 1, 2
return {1, -2.9, 'a\0\255', true, false, {ok = 'a\r\nb'}, {err = 'MY error'}, {{}, {{3}}}, function() end, nil, 4}
return {2^53, -2^63, 1e15}
return {KEYS, ARGV, #KEYS, #ARGV}
return {redis.call('echo', 1700000000123456), redis.call('echo', 0.1), redis.call('echo', 1e17), redis.call('echo', -0.5)}
return {redis.call('get', 'absent') == false, redis.call('ping').ok, redis.call('mget', 'absent', 'absent')}
return redis.status_reply('FINE')
return redis.error_reply('MY error')
return redis.error_reply('word')
return {err = 'word'}
redis.call('set', KEYS[1], 'x') return redis.error_reply('MY error after a write')
return redis.call('get', KEYS[1])
return redis.call('incr', KEYS[1])
local n = 1\nn = redis.call('incr', KEYS[1])
return redis.pcall('incr', KEYS[1])
return {pcall(redis.call, 'incr', KEYS[1])}
return {xpcall(function() redis.call('incrby', KEYS[1], 'x') end, function(e) return type(e) .. e.err end)}
return {coroutine.resume(coroutine.create(function() redis.call('incrby', KEYS[1], 'x') end))}
local _, message = pcall(redis.call, 'incrby', KEYS[1], 'x') error(message, 0)
redis.call('get')
redis.call()
redis.call('get', {})
return redis.pcall('get', true)
error('text')
error({err = 'MY table'})
error(redis.error_reply('MY reply'))
local t\n\nreturn t.field
return undefined
global = 1
string.rep = nil
redis.call = nil
rawset(_G, 'tonumber', 1)
cjson.encode = nil
return {'a', set = 'x', map = 1, double = 'x', big_number = 1, verbatim_string = 1}
return {{ok = 'a\0b'}, {err = 'MY a\0b'}, {err = 'MY a\r\n'}, select('#', ...)}
return redis.error_reply('-MY error')
return {('%d'):format(1700000000000), loadstring("return string.format('%x', 2^40)")(), _G.tonumber('ffffffffff', 16)}
return {cjson.new().encode({[1700000000000] = 1}), cjson.encode({id = 1, name = 'a', at = 2, tags = {}})}
local t = {} for i = 1, 20 do t[i] = {[i] = 2^(60 + i)} end return cmsgpack.pack(t, nil, -1e30)
return {redis.pcall('keys'), redis.pcall('scan', 'x'), redis.pcall('scan', 0, 'count', 0), redis.call('keys', 'scrip?')}
return +
return 'unfinished
return {cjson.encode({a = {1, 2.5, 'é', cjson.null}}), cjson.decode('{"a": [1, "x"]}').a}
return {cmsgpack.pack({1, 'a'}), cmsgpack.unpack(cmsgpack.pack(7)), struct.pack('>I2', 258), bit.bxor(5, 3)}
return {redis.sha1hex(ARGV[1]), redis.replicate_commands(), redis.REDIS_VERSION_NUM > 0x070000, _VERSION, tostring(2^53)}
redis.log(redis.LOG_DEBUG, 'text') redis.setresp(2) redis.set_repl(redis.REPL_ALL)
redis.call('select', 3) return redis.call('incr', KEYS[1])
#!lua\nreturn redis.call('get', KEYS[1])
#!lua flags=no-writes,allow-stale\nredis.call('del', KEYS[1])`
  .split('\n')
  .map((line) => line.replaceAll(/(?<!\\r)\\n/g, '\n'));

const COUNT = "return redis.call('incr', KEYS[1])";

/** Commands for one connection, while no other uses scripts. */
export const scriptCases: readonly string[][] = [
  ...SOURCES.map((source) => ['EVAL', source, '1', 'script', '\xff\0', '']),
  ...SOURCES.map((source) => ['EVALSHA_RO', sha(source), '1', 'script', 'a']),
  ...['x', '-1', '2'].map((count) => ['EVAL', 'return 1', count, 'key']),
  ['EVAL', 'return KEYS', '2', '', ''],
  ['SCRIPT', 'LOAD', 'return +'],
  ...`SCRIPT FLUSH X, SCRIPT FLUSH ASYNC, SCRIPT EXISTS ${sha('return')}, SCRIPT LOAD, EVALSHA short 0,
    MULTI, SCRIPT LOAD count, DISCARD, EVALSHA sha 1 n,
    MULTI, SCRIPT EXISTS sha, SCRIPT LOAD count, SCRIPT EXISTS sha x, EVALSHA sha 1 n, EVAL_RO count 1 n, EVAL count 5,
    SELECT 2, EVALSHA ${sha(COUNT).toUpperCase()} 1 n, SCRIPT FLUSH, EVALSHA sha 1 n, INCR n, EXEC, GET n, SELECT 0, GET n`
    .split(/,\s+/)
    .map((line) => line.split(' ').map((word) => ({ count: COUNT, sha: sha(COUNT) })[word] ?? word)),
];
