# SPDX-License-Identifier: Apache-2.0
# The programs print the candidates; without any, it completes a file name.

function __ballast_complete
    set --local words (commandline --tokenize --current-process --cut-at-cursor)
    set --local partial (commandline --current-token --cut-at-cursor | string unescape)
    $words[1] --complete $words[2..] "$partial" 2>/dev/null | string match --regex '.+'
    or __fish_complete_path "$partial"
end

for program in ballast ballastd chunkserver gateway master s3gateway shardctl
    complete --command $program --no-files --arguments '(__ballast_complete)'
end
