<?xml version="1.0" encoding="UTF-8"?>
<!-- Iceberg's sink for Kafka Connect, test use only. Maven Central has its libraries, but no archive of the whole plugin. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ringmain.tests</groupId>
  <artifactId>iceberg-sink</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties><iceberg>1.12.0</iceberg><hadoop>3.5.0</hadoop></properties>
  <dependencies>
    <dependency><groupId>org.apache.iceberg</groupId><artifactId>iceberg-kafka-connect</artifactId><version>${iceberg}</version></dependency>
    <dependency><groupId>org.apache.iceberg</groupId><artifactId>iceberg-parquet</artifactId><version>${iceberg}</version></dependency>
    <dependency><groupId>org.apache.iceberg</groupId><artifactId>iceberg-orc</artifactId><version>${iceberg}</version></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client-runtime</artifactId><version>${hadoop}</version></dependency>
  </dependencies>
  <build><plugins><plugin>
    <groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version>
  </plugin></plugins></build>
</project>
