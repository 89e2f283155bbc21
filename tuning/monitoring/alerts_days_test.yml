# promtool test rules alerts_days_test.yml
# What takes longer than a day, at an interval that keeps the test fast.
rule_files: [alerts.yml]
evaluation_interval: 2h
tests:
  - name: A dead node alerts for as long as it is a target, also if it never responded or all nodes are dead.
    interval: 2h
    input_series:
      - {series: 'up{job="c",instance="broker"}', values: '1+0x30'}
      - {series: 'ringmain_ready{job="c",instance="broker"}', values: '1+0x30'}
      - {series: 'up{job="c",instance="controller"}', values: '1 0+0x29'}
      - {series: 'ringmain_ready{job="c",instance="controller"}', values: '1 stale'}
      - {series: 'up{job="c",instance="never"}', values: '0+0x30'}
      - {series: 'up{job="single",instance="only"}', values: '1 0+0x29'}
      - {series: 'ringmain_ready{job="single",instance="only"}', values: '1 stale'}
      - {series: 'up{job="other",instance="foreign"}', values: '0+0x30'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RingmainNodeDown"})
        eval_time: 52h
        exp_samples:
          - {labels: '{instance="controller"}', value: 1}
          - {labels: '{instance="never"}', value: 1}
          - {labels: '{instance="only"}', value: 1}
