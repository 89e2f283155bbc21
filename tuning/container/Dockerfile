# From the top of the source tree: docker build -t ringmain -f tuning/container/Dockerfile .
# Containers need the seccomp profile in this folder; see docs/install.md.
FROM debian:12-slim AS build
COPY tests/support/deps.sh /deps.sh
RUN sh /deps.sh debhelper git
COPY . /source
RUN make -C /source -j"$(nproc)" deb DEBDIR=/packages

FROM debian:12-slim
COPY --from=build /packages/ringmain_*.deb /tmp/
RUN apt-get update \
    && apt-get install -y --no-install-recommends systemd-standalone-sysusers ca-certificates libcurl4 libedit2 libgssapi-krb5-2 libsqlite3-0 \
        /tmp/ringmain_*.deb \
    && rm -rf /var/lib/apt/lists/* /tmp/ringmain_*.deb
# The data directory and the user id are those of Kafka's images, so that existing volumes keep working.
RUN install -d -o 1000 -g 0 -m 770 /var/lib/kafka/data
USER 1000
VOLUME /var/lib/kafka/data
ENV KAFKA_LOG_DIRS=/var/lib/kafka/data KAFKA_RINGMAIN_METRICS_HOST=0.0.0.0
EXPOSE 9092 9404
ENTRYPOINT ["ringmain"]
CMD ["start", "--env"]
