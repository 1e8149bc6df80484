-- Takes:   leases
-- Defines: answer_each_lease()

-- Calls `answer_lease` for each lease of this call. Returns the answer, or an array of answers for several leases.
local function answer_each_lease(answer_lease)
  if #leases == 1 then
    return answer_lease(leases[1])
  end
  local answers = {}
  for i, lease in ipairs(leases) do
    answers[i] = answer_lease(lease)
  end
  return answers
end
