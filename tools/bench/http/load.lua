-- For wrk: posts random lines of the file in the first argument, and prints the result as JSON.
local requests = {}

function init(args)
  wrk.headers["Content-Type"] = "application/json"
  for body in io.lines(args[1]) do
    requests[#requests + 1] = wrk.format("POST", nil, nil, body)
  end
end

function request()
  return requests[math.random(#requests)]
end

function done(summary, latency)
  local e = summary.errors
  print(string.format('{"opsPerSecond":%f,"p50Ms":%f,"errors":%d}', summary.requests / summary.duration * 1e6,
    latency:percentile(50) / 1000, e.connect + e.read + e.write + e.status + e.timeout))
end
