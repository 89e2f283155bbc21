{{- include "ringmain.job" (dict "context" . "key" "checkSize" "suffix" "check-size" "hooks" "pre-upgrade,pre-rollback" "script" "check_size" "retries" 0) }}
---
{{ include "ringmain.job" (dict "context" . "key" "unregister" "suffix" "unregister" "hooks" "post-upgrade,post-rollback" "script" "unregister_surplus" "retries" 2) }}
