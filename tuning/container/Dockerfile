# From the top of the source tree: docker build -t ringmain -f tuning/container/Dockerfile .
# It builds for the architecture of the base image, amd64 or arm64. See docs/install.md.
FROM debian:12-slim AS build
COPY tests/support/deps.sh /deps.sh
RUN sh /deps.sh debhelper git
COPY . /source
RUN make -C /source -j"$(nproc)" deb DEBDIR=/packages

FROM debian:12-slim
COPY --from=build /packages/ringmain_*.deb /tmp/
RUN apt-get update \
    && apt-get install -y --no-install-recommends systemd-standalone-sysusers ca-certificates libcurl4 libedit2 libgssapi-krb5-2 libsqlite3-0 \
        netcat-openbsd /tmp/ringmain_*.deb \
    && rm -rf /var/lib/apt/lists/* /tmp/ringmain_*.deb
COPY tuning/container/root/ /
# The user and the directories are those of Kafka's images, so that existing volumes keep working. Testcontainers edits
# the scripts in /etc/confluent/docker. dash would drop variables with a hyphen in the name, as in ..._SCRAM-SHA-512_...
RUN groupadd --gid 1000 appuser \
    && useradd --uid 1000 --gid 0 --groups appuser --create-home --shell /bin/bash appuser \
    && install -d -o 1000 -g 0 -m 770 /var/lib/kafka/data \
    && install -d -o 1000 -g 0 -m 775 /etc/kafka/secrets /mnt/shared/config \
    && chown -R 1000:0 /etc/confluent/docker \
    && chmod -R g+w /etc/confluent/docker \
    && ln -sf bash /bin/sh \
    && for tool in kafka-topics kafka-broker-api-versions kafka-cluster; do \
        install -d /opt/kafka/bin \
        && ln -s /usr/local/lib/ringmain/kafka-tool /opt/kafka/bin/$tool.sh \
        && ln -s /usr/local/lib/ringmain/kafka-tool /usr/local/bin/$tool.sh \
        && ln -s /usr/local/lib/ringmain/kafka-tool /usr/local/bin/$tool || exit 1; \
    done
USER 1000
VOLUME /var/lib/kafka/data
# By the final slash, /etc/kafka/docker/run distinguishes this default from a value that the user has set.
ENV KAFKA_LOG_DIRS=/var/lib/kafka/data/ KAFKA_RINGMAIN_METRICS_HOST=0.0.0.0
EXPOSE 9092 9404
ENTRYPOINT ["/usr/local/lib/ringmain/entrypoint"]
CMD ["/etc/kafka/docker/run"]
