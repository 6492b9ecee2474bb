#compdef ballast ballastd chunkserver gateway master s3gateway shardctl
# SPDX-License-Identifier: Apache-2.0
# The programs print the candidates; without any, it completes a file name.

local -a candidates
candidates=(${(f)"$(${(Q)words[1]} --complete "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2>/dev/null)"})
if (( $#candidates )); then
  compadd -S '' -- ${(M)candidates:#*/}
  compadd -- ${candidates:#*/}
else
  _files
fi
